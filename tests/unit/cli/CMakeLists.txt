kvorum_test(cli_unit_test LABEL unit DEPS kvorum_cli kvorum_cmd)
if(TARGET cli_unit_test)
  target_compile_definitions(cli_unit_test PRIVATE KVORUM_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
endif()
