kvorum_binary(failure_driver SOURCES failure_driver.cc DEPS kvorum_client)
target_compile_options(failure_driver PRIVATE ${KVORUM_TEST_OPTIONS})
add_dependencies(tested failure_driver)

function(contract_test table library)
  add_test(NAME ${table}_${library}_test
           COMMAND ${ARGN} ${CMAKE_CURRENT_SOURCE_DIR}/${table}_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${library})
  set_tests_properties(${table}_${library}_test PROPERTIES LABELS integration TIMEOUT 1200 SKIP_RETURN_CODE 77)
endfunction()

foreach(table failures conditions)
  contract_test(${table} cpp)
  if(NOT KVORUM_SANITIZE)  # they test no C++
    contract_test(${table} python)
    contract_test(${table} java)
    contract_test(${table} go ${PROJECT_SOURCE_DIR}/tests/go/with_go.sh)
    set_tests_properties(${table}_java_test PROPERTIES FIXTURES_REQUIRED java)
    set_tests_properties(${table}_go_test PROPERTIES FIXTURES_REQUIRED go)
  endif()
endforeach()

add_test(NAME denied_stream_test
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/denied_stream_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(denied_stream_test PROPERTIES LABELS integration TIMEOUT 600)

add_test(NAME check_status_codes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_status_codes.py)
set_tests_properties(check_status_codes PROPERTIES LABELS unit)
