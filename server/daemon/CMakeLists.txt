kvorum_library(kvorum_daemon DEPS kvorum_bootstrap kvorum_kafka)
target_compile_options(kvorum_daemon PRIVATE ${KVORUM_COLD_CODE})
