# conda's compiler is given -fPIC, with which GCC would inline no function that has external linkage.
if(KVORUM_USES_CONDA)
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
endif()
# In dependency order: a folder includes only folders before it.
foreach(folder base config raft metadata commands leader shards controller publish backup identity security etcd/api etcd/front)
  add_subdirectory(${folder})
endforeach()
kvorum_precompile(kvorum_node_precompiled HEADERS server/runtime/node_runner.h DEPS kvorum_client_headers kvorum_base)
foreach(folder node runtime net net/http etcd/gateway etcd/listener offline observability rpc kafka admin faults bootstrap kafka/take_over daemon cmd)
  add_subdirectory(${folder})
endforeach()
# No daemon with known bugs, not even by accident.
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cc AND NOT KVORUM_MUTANTS)
  # A broker's request is a hundred small allocations on one thread, freed on another.
  kvorum_binary(kvorumd SOURCES main.cc DEPS kvorum_cmd $<TARGET_NAME_IF_EXISTS:PkgConfig::JEMALLOC>)
  if(TARGET PkgConfig::JEMALLOC)
    target_sources(kvorumd PRIVATE aligned_alloc.cc allocator_options.cc)
  endif()
  install(TARGETS kvorumd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT daemon)
endif()

kvorum_binary(kvorumctl SOURCES kvorumctl.cc DEPS kvorum_cli kvorum_backup kvorum_kraft_files)
target_compile_options(kvorumctl PRIVATE ${KVORUM_COLD_CODE})
install(TARGETS kvorumctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT client)
