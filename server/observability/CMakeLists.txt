kvorum_library(kvorum_observability DEPS kvorum_runtime kvorum_net kvorum_health prometheus-cpp::core)
