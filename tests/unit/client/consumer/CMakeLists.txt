# An external project that does not use Kvorum's source tree. RELEASED_DIR has programs that were
# written against earlier releases, with one folder per release.
cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)
find_package(Kvorum REQUIRED)
add_executable(consumer main.cc)
set(consumers consumer)
file(GLOB released ${RELEASED_DIR}/*/consumer.cc)
foreach(source ${released})
  cmake_path(GET source PARENT_PATH folder)
  cmake_path(GET folder FILENAME release)
  add_executable(consumer_${release} ${source})
  list(APPEND consumers consumer_${release})
endforeach()
# A gRPC server in a shared library, with reflection and its own google.rpc.Status.
add_library(service SHARED service.cc google/rpc/status.proto)
protobuf_generate(TARGET service IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
target_include_directories(service PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(service PRIVATE Kvorum::client gRPC::grpc++_reflection)
file(CONFIGURE OUTPUT server.cc CONTENT "int Serve();\nint main() { return Serve(); }\n")
add_executable(server ${CMAKE_CURRENT_BINARY_DIR}/server.cc)
target_link_libraries(server PRIVATE service)

foreach(program ${consumers})
  # A warning in Kvorum's code must not break the consumer's build.
  target_compile_options(${program} PRIVATE -Wall)
  target_link_libraries(${program} PRIVATE Kvorum::client)
endforeach()
