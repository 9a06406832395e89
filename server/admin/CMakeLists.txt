# The files of the page become part of the program: there is nothing to install, or to be missing.
set(files HTML index.html SCRIPT page.js STYLE page.css)
while(files)
  list(POP_FRONT files what name)
  file(READ files/${name} PAGE_${what})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS files/${name})
endwhile()
configure_file(page_files.cc.in page_files.cc @ONLY)
file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_library(kvorum_admin SOURCES ${sources} ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc
               DEPS kvorum_rpc kvorum_observability kvorum_config)
target_compile_definitions(kvorum_admin PRIVATE KVORUM_VERSION="${PROJECT_VERSION}")
target_compile_options(kvorum_admin PRIVATE ${KVORUM_COLD_CODE})
