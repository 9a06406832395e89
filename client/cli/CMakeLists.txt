find_package(nlohmann_json 3.11 CONFIG REQUIRED)
file(GLOB_RECURSE KVORUM_CLI_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
kvorum_library(kvorum_cli SOURCES ${KVORUM_CLI_SOURCES} DEPS kvorum_command_line kvorum_certificates
               kvorum_balance kvorum_etcd_grpc kvorum_etcd_snapshot_file kvorum_health kvorum_scram absl::statusor OpenSSL::SSL
               nlohmann_json::nlohmann_json ZLIB::ZLIB re2::re2)
if(KVORUM_MUTANTS)
  target_link_libraries(kvorum_cli PRIVATE kvorum_base)
endif()
target_compile_definitions(kvorum_cli PRIVATE KVORUM_VERSION="${PROJECT_VERSION}")
target_compile_options(kvorum_cli PRIVATE ${KVORUM_COLD_CODE})

# `kvorumctl completion SHELL` prints these files.
foreach(shell bash zsh fish)
  file(READ shell/kvorumctl.${shell} script)
  string(APPEND completion_scripts "{\"${shell}\", R\"script(${script})script\"},\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS shell/kvorumctl.${shell})
endforeach()
file(CONFIGURE OUTPUT generated/client/cli/shell/scripts.inc CONTENT "@completion_scripts@" @ONLY)
target_include_directories(kvorum_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
