foreach(folder text tls health etcd_snapshot base identity raft storage metadata tenants backup controller balance publish security
               node runtime net gateway rpc kafka kraft_files take_over config observability admin cmd faults client cli)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
