# The C++ examples of docs/development/cpp.md are built unchanged: each block that begins with
# "// Usage: NAME" becomes the program readme_NAME, which pages_test runs.
set(readme ${PROJECT_SOURCE_DIR}/docs/development/cpp.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${readme})
file(READ ${readme} rest)
while(rest MATCHES "```cpp\n// Usage: ([a-z_]+)([^`]*)```(.*)")
  set(program readme_${CMAKE_MATCH_1})
  set(source "//${CMAKE_MATCH_2}")
  set(rest "${CMAKE_MATCH_3}")
  file(CONFIGURE OUTPUT ${program}.cc CONTENT "@source@" @ONLY)
  kvorum_binary(${program} SOURCES ${CMAKE_CURRENT_BINARY_DIR}/${program}.cc DEPS kvorum_client)
  target_compile_options(${program} PRIVATE ${KVORUM_TEST_OPTIONS})
  add_dependencies(tested ${program})
endwhile()
kvorum_binary(scenario_steps SOURCES scenario_steps.cc DEPS kvorum_client)
target_compile_options(scenario_steps PRIVATE ${KVORUM_TEST_OPTIONS})
add_dependencies(tested scenario_steps small_broker)

function(brokers_test name script)
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script}
                                ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 1200 SKIP_RETURN_CODE 77)
endfunction()

brokers_test(broker_cpp_test broker_test.py $<TARGET_FILE:small_broker>)
brokers_test(broker_python_test broker_test.py ${PROJECT_SOURCE_DIR}/client/examples/broker.py)
brokers_test(broker_node_test node_broker_test.sh ${CMAKE_CURRENT_BINARY_DIR}/node)
brokers_test(broker_go_test go_broker_test.sh ${CMAKE_CURRENT_BINARY_DIR}/go)
brokers_test(cpp_scenarios_test compiled_scenarios_test.py scenario_steps)
brokers_test(pages_test pages_test.py)
foreach(subject client metadata scripted package lifecycle scenarios callbacks setup)
  brokers_test(python_${subject}_test python_${subject}_test.py)
endforeach()
if(NOT KVORUM_SANITIZE)  # it tests no C++
  brokers_test(python_pypi_test python_pypi_test.py ${CMAKE_CURRENT_BINARY_DIR}/pip)
  set_tests_properties(python_pypi_test PROPERTIES LABELS slow)
endif()
set_tests_properties(broker_go_test PROPERTIES LABELS slow)  # it compiles gRPC for Go
kvorum_extended_tests(broker_node_test python_package_test)
