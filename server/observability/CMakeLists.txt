kvorum_library(kvorum_observability DEPS kvorum_runtime kvorum_http kvorum_health prometheus-cpp::core)
