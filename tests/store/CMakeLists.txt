kvorum_binary(store_driver SOURCES store_driver.cc DEPS kvorum_client)
target_compile_options(store_driver PRIVATE ${KVORUM_TEST_OPTIONS})
add_dependencies(tested store_driver)

function(store_test library)
  add_test(NAME store_${library}_test
           COMMAND ${ARGN} ${CMAKE_CURRENT_SOURCE_DIR}/store_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${library})
  set_tests_properties(store_${library}_test PROPERTIES LABELS integration TIMEOUT 1200 SKIP_RETURN_CODE 77)
endfunction()

store_test(cpp)
if(NOT KVORUM_SANITIZE)  # the first test covers the controller
  store_test(python)
  store_test(java)
  store_test(go ${PROJECT_SOURCE_DIR}/tests/go/with_go.sh)
  set_tests_properties(store_java_test PROPERTIES FIXTURES_REQUIRED java)
  set_tests_properties(store_go_test PROPERTIES FIXTURES_REQUIRED go)

  foreach(name python_store_test python_batching_test)
    add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 600)
  endforeach()
endif()
