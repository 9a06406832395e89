# Skipped, with a line that says why, where there is no browser.
find_program(NODE node)
if(NODE)
  add_test(NAME page_test COMMAND ${NODE} ${CMAKE_CURRENT_SOURCE_DIR}/page_test.mjs
                                  ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${CMAKE_BINARY_DIR}/page-test)
else()
  add_test(NAME page_test COMMAND ${CMAKE_COMMAND} -E echo "skipped: there is no node")
endif()
set_tests_properties(page_test PROPERTIES LABELS integration TIMEOUT 1200 SKIP_RETURN_CODE 77
                                          SKIP_REGULAR_EXPRESSION "^skipped: ")
kvorum_long_tests(page_test)
set_tests_properties(page_test PROPERTIES PROCESSORS 2)  # a browser, controllers and a fleet of brokers
