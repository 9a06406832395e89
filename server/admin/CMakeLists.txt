find_package(nlohmann_json 3.11 CONFIG REQUIRED)
# The web UI's files are compiled into the binary, so there is nothing to install.
file(GLOB page_files CONFIGURE_DEPENDS files/*.html files/*.css files/*.js)
add_custom_command(OUTPUT page_files.cc
                   COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_files.cmake
                   DEPENDS ${page_files} embed_files.cmake page_files.cc.in VERBATIM)
file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_library(kvorum_admin SOURCES ${sources} ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc
               DEPS kvorum_rpc kvorum_observability kvorum_config absl::strings nlohmann_json::nlohmann_json)
target_compile_definitions(kvorum_admin PRIVATE KVORUM_VERSION="${PROJECT_VERSION}")
target_compile_options(kvorum_admin PRIVATE ${KVORUM_COLD_CODE})
