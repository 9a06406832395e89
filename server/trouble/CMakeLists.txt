kvorum_library(kvorum_trouble DEPS kvorum_rpc kvorum_client)
target_compile_options(kvorum_trouble PRIVATE ${KVORUM_COLD_CODE})
