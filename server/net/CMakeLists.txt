kvorum_library(kvorum_net DEPS kvorum_runtime)
