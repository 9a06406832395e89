foreach(folder text tls base birth raft storage metadata backup controller publish node runtime rpc config observability page cmd
               trouble client cli)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
