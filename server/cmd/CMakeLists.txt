kvorum_library(kvorum_cmd DEPS kvorum_daemon kvorum_take_over kvorum_faults kvorum_command_line kvorum_http)
target_compile_definitions(kvorum_cmd PRIVATE KVORUM_VERSION="${PROJECT_VERSION}")
target_compile_options(kvorum_cmd PRIVATE ${KVORUM_COLD_CODE})
