foreach(test files commands completion entries import partitions scripting)
  add_test(NAME shell_${test}_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py)
  set_tests_properties(shell_${test}_test PROPERTIES LABELS integration TIMEOUT 1200 ENVIRONMENT
                       "BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()
