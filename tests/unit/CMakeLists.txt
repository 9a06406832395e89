foreach(folder text tls health base identity raft storage metadata backup controller balance publish security
               node runtime net rpc kafka kafka_migration kafka_move config observability admin cmd faults client cli)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
