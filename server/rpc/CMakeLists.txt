file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_library(kvorum_rpc SOURCES ${sources} DEPS kvorum_runtime kvorum_http kvorum_security kvorum_backup kvorum_reflection
               kvorum_client_headers kvorum_grpc gRPC::grpc++ absl::synchronization $<TARGET_NAME_IF_EXISTS:absl::log_globals>
               $<TARGET_NAME_IF_EXISTS:absl::log_initialize> $<TARGET_NAME_IF_EXISTS:absl::log_sink_registry>)
