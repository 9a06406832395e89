kvorum_library(kvorum_observability DEPS kvorum_runtime kvorum_net prometheus-cpp::core)
