kvorum_library(kvorum_cmd DEPS kvorum_birth kvorum_rpc kvorum_storage_rocksdb kvorum_config kvorum_observability kvorum_page kvorum_command_line
               kvorum_trouble PkgConfig::HTTPLIB)
target_compile_definitions(kvorum_cmd PRIVATE KVORUM_VERSION="${PROJECT_VERSION}")
target_compile_options(kvorum_cmd PRIVATE ${KVORUM_COLD_CODE})
