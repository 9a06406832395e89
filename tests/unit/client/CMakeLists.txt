kvorum_library(kvorum_client_testing SOURCES forwarder.cc DEPS fmt::fmt)
kvorum_test(client_unit_test LABEL unit DEPS kvorum_cli kvorum_client_testing kvorum_test_support)
if(TARGET client_unit_test)
  add_test(NAME install_consumer_test
           COMMAND ${CMAKE_SOURCE_DIR}/tests/tools/install_consumer_test.sh ${CMAKE_BINARY_DIR})
  set_tests_properties(install_consumer_test PROPERTIES LABELS integration TIMEOUT 1200)
endif()
