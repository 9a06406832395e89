# Messages and services, in two targets: deterministic code links the first only.
set(KVORUM_PROTO_ROOT ${CMAKE_CURRENT_SOURCE_DIR})
file(GLOB_RECURSE KVORUM_MESSAGE_PROTOS RELATIVE ${KVORUM_PROTO_ROOT} CONFIGURE_DEPENDS *.proto)
if(NOT PROJECT_IS_TOP_LEVEL)
  list(FILTER KVORUM_MESSAGE_PROTOS EXCLUDE REGEX "^grpc/")  # the server's
endif()
foreach(proto ${KVORUM_MESSAGE_PROTOS})
  file(STRINGS ${proto} services REGEX "^service ")
  if(services)
    list(APPEND KVORUM_SERVICE_PROTOS ${proto})
  endif()
endforeach()
list(FILTER KVORUM_SERVICE_PROTOS EXCLUDE REGEX "^grpc/health/")  # gRPC serves it
# A file may get its first service later.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${KVORUM_MESSAGE_PROTOS})

add_library(kvorum_protos STATIC ${KVORUM_MESSAGE_PROTOS})
target_link_libraries(kvorum_protos PUBLIC protobuf::libprotobuf)
target_include_directories(kvorum_protos SYSTEM PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_BINARY_DIR}>)
protobuf_generate(TARGET kvorum_protos LANGUAGE cpp IMPORT_DIRS ${KVORUM_PROTO_ROOT}
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})

add_library(kvorum_grpc STATIC ${KVORUM_SERVICE_PROTOS})
target_link_libraries(kvorum_grpc PUBLIC kvorum_protos gRPC::grpc++)
protobuf_generate(TARGET kvorum_grpc LANGUAGE grpc GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
                  PLUGIN "protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>"
                  IMPORT_DIRS ${KVORUM_PROTO_ROOT} PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
add_dependencies(kvorum_grpc kvorum_protos)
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
install(TARGETS kvorum_protos kvorum_grpc EXPORT KvorumTargets
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client)
install(DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/kvorum ${CMAKE_CURRENT_BINARY_DIR}/google
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/kvorum-client COMPONENT client
        FILES_MATCHING PATTERN "*.pb.h")
install(DIRECTORY kvorum google DESTINATION ${CMAKE_INSTALL_DATADIR}/kvorum/protos COMPONENT client
        FILES_MATCHING PATTERN "*.proto")
