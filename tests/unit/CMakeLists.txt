foreach(folder text tls health etcd_snapshot base identity raft storage metadata commands backup shards controller balance publish
               security node runtime net net/http etcd/front etcd/gateway rpc kafka kafka/kraft_files kafka/take_over config observability
               admin cmd faults client cli)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
