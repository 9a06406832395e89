kvorum_test(metadata_unit_test LABEL unit DEPS kvorum_metadata kvorum_client_headers)
target_compile_definitions(metadata_unit_test PRIVATE
                           KVORUM_GOLDEN_DIR="${CMAKE_SOURCE_DIR}/tests/golden")
