kvorum_library(kvorum_health DEPS kvorum_protos fmt::fmt)
target_compile_options(kvorum_health PRIVATE ${KVORUM_COLD_CODE})
