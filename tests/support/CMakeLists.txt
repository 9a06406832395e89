kvorum_library(kvorum_test_support DEPS kvorum_client kvorum_base kvorum_storage)
configure_file(source_path.cc.in source_path.cc @ONLY)
kvorum_library(kvorum_source_path SOURCES ${CMAKE_CURRENT_BINARY_DIR}/source_path.cc)
# For LD_PRELOAD: they let a test set a process's wall clock, or stop it from starting threads.
foreach(module wall_clock thread_limit)
  add_library(kvorum_${module} MODULE preload/${module}.cc)
  target_link_libraries(kvorum_${module} PRIVATE kvorum_flags ${CMAKE_DL_LIBS})
  if(KVORUM_SANITIZE)  # shell scripts load them too, without a sanitizer's runtime
    target_compile_options(kvorum_${module} PRIVATE -fno-sanitize=all)
    target_link_options(kvorum_${module} PRIVATE -fno-sanitize=all)
  endif()
  set_target_properties(kvorum_${module} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY
                                                    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endforeach()
