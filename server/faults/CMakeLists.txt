kvorum_library(kvorum_faults DEPS kvorum_rpc kvorum_client)
target_compile_options(kvorum_faults PRIVATE ${KVORUM_COLD_CODE})
