# Messages and services, in two targets: deterministic code links the first only.
set(KVORUM_PROTO_ROOT ${CMAKE_CURRENT_SOURCE_DIR})
file(GLOB_RECURSE KVORUM_MESSAGE_PROTOS RELATIVE ${KVORUM_PROTO_ROOT} CONFIGURE_DEPENDS kvorum/*.proto)
foreach(proto ${KVORUM_MESSAGE_PROTOS})
  file(STRINGS ${proto} services REGEX "^service ")
  if(services)
    list(APPEND KVORUM_SERVICE_PROTOS ${proto})
  endif()
endforeach()
# A file may get its first service later.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${KVORUM_MESSAGE_PROTOS})

function(kvorum_messages name)
  add_library(${name} STATIC ${ARGN})
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf)
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_BINARY_DIR}>)
  protobuf_generate(TARGET ${name} LANGUAGE cpp IMPORT_DIRS ${KVORUM_PROTO_ROOT}
                    PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
endfunction()

function(kvorum_services name messages)
  add_library(${name} STATIC ${ARGN})
  target_link_libraries(${name} PUBLIC ${messages} gRPC::grpc++)
  protobuf_generate(TARGET ${name} LANGUAGE grpc GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
                    PLUGIN "protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>"
                    IMPORT_DIRS ${KVORUM_PROTO_ROOT} PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
  add_dependencies(${name} ${messages})
endfunction()

kvorum_messages(kvorum_protos ${KVORUM_MESSAGE_PROTOS})
kvorum_services(kvorum_grpc kvorum_protos ${KVORUM_SERVICE_PROTOS})

# An application can have its own copies of the standard messages, so the client library uses none of ours. The linker
# takes those of google.rpc from this archive only for an application that uses them and has no copy.
kvorum_messages(kvorum_status_protos google/rpc/error_details.proto google/rpc/status.proto)
set_target_properties(kvorum_status_protos PROPERTIES UNITY_BUILD OFF EXPORT_NAME status_protos)
target_link_libraries(kvorum_protos INTERFACE kvorum_status_protos)
kvorum_position_independent(kvorum_protos kvorum_grpc kvorum_status_protos)
if(PROJECT_IS_TOP_LEVEL)
  kvorum_messages(kvorum_server_protos grpc/health/v1/health.proto grpc/reflection/v1alpha/reflection.proto)
  set_target_properties(kvorum_server_protos PROPERTIES UNITY_BUILD OFF)
  kvorum_services(kvorum_reflection kvorum_server_protos grpc/reflection/v1alpha/reflection.proto)
  # The etcd listener needs only the messages. The stubs are for kvorumctl and the benchmarks.
  kvorum_messages(kvorum_etcd_proto etcd/auth.proto etcd/election.proto etcd/lock.proto etcd/mvcc.proto
                  etcd/rpc.proto)
  set_target_properties(kvorum_etcd_proto PROPERTIES UNITY_BUILD OFF)
  target_compile_options(kvorum_etcd_proto PRIVATE -g0)
  kvorum_services(kvorum_etcd_grpc kvorum_etcd_proto etcd/rpc.proto)
  target_compile_options(kvorum_etcd_grpc PRIVATE -g0)
endif()

# Nobody steps through generated code, and its debug information costs as much as its optimisation.
target_compile_options(kvorum_protos PRIVATE -g0)
target_compile_options(kvorum_grpc PRIVATE -g0 ${KVORUM_COLD_CODE})
# Every file of messages has the same local names. Where several are compiled as one, each
# file's get its own ending.
set_target_properties(kvorum_protos PROPERTIES UNITY_BUILD_UNIQUE_ID KVORUM_FILE
                                               UNITY_BUILD_CODE_BEFORE_INCLUDE [[
#include <google/protobuf/generated_message_reflection.h>
#define KVORUM_JOIN(a, b) a##b
#define KVORUM_LOCAL(name, file) KVORUM_JOIN(name, file)
#define schemas KVORUM_LOCAL(schemas_, KVORUM_FILE)
#define file_default_instances KVORUM_LOCAL(instances_, KVORUM_FILE)
#define file_message_globals KVORUM_LOCAL(globals_, KVORUM_FILE)
#define _static_init2_ KVORUM_LOCAL(init_, KVORUM_FILE)]])
include(schema_lists.cmake)

if(NOT KVORUM_INSTALL)
  return()
endif()
# Users of the client library need the messages; users in other languages need the .proto files.
set_target_properties(kvorum_protos PROPERTIES EXPORT_NAME protos)
set_target_properties(kvorum_grpc PROPERTIES EXPORT_NAME grpc)
target_include_directories(kvorum_protos SYSTEM
                           INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/kvorum-client>)
install(TARGETS kvorum_protos kvorum_grpc kvorum_status_protos EXPORT KvorumTargets
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client)
install(DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/kvorum ${CMAKE_CURRENT_BINARY_DIR}/google
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/kvorum-client COMPONENT client
        FILES_MATCHING PATTERN "*.pb.h")
install(DIRECTORY kvorum google DESTINATION ${CMAKE_INSTALL_DATADIR}/kvorum/protos COMPONENT client
        FILES_MATCHING PATTERN "*.proto")
