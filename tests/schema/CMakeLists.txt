add_test(NAME schema_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/schema_test.py ${CMAKE_CURRENT_BINARY_DIR})
set_tests_properties(schema_test PROPERTIES LABELS lint TIMEOUT 1200 SKIP_RETURN_CODE 77)
