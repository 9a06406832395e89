add_library(kvorum_etcd_proto STATIC etcd_kv.proto)
target_link_libraries(kvorum_etcd_proto PUBLIC protobuf::libprotobuf gRPC::grpc++)
target_include_directories(kvorum_etcd_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
protobuf_generate(TARGET kvorum_etcd_proto LANGUAGE cpp
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR} IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
protobuf_generate(TARGET kvorum_etcd_proto LANGUAGE grpc GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
                  PLUGIN "protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>"
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR} IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})

kvorum_library(kvorum_load SOURCES load.cc thread_costs.cc DEPS kvorum_test_support kvorum_grpc)
kvorum_binary(write_bench SOURCES write_bench.cc systems/etcd.cc systems/kvorum.cc
              DEPS kvorum_load kvorum_etcd_proto CLI11::CLI11)
find_library(ZOOKEEPER zookeeper_mt)
if(ZOOKEEPER)
  target_sources(write_bench PRIVATE systems/zookeeper.cc)
  target_link_libraries(write_bench PRIVATE ${ZOOKEEPER})
  target_compile_definitions(write_bench PRIVATE KVORUM_WITH_ZOOKEEPER THREADED)
endif()
foreach(bench failover_bench heartbeat_bench snapshot_bench)
  kvorum_binary(${bench} SOURCES ${bench}.cc DEPS kvorum_load kvorum_integration CLI11::CLI11)
endforeach()
# They only wait for others, and compile in half the time so.
target_compile_options(failover_bench PRIVATE ${KVORUM_TEST_OPTIONS})
target_compile_options(heartbeat_bench PRIVATE ${KVORUM_TEST_OPTIONS})
kvorum_binary(stream_bench SOURCES stream_bench.cc DEPS kvorum_load CLI11::CLI11)
kvorum_binary(micro_bench SOURCES micro_bench.cc
              DEPS kvorum_publish kvorum_observability kvorum_storage_types benchmark::benchmark)
kvorum_binary(partition_bench SOURCES partition_bench.cc partition_cluster.cc
              DEPS kvorum_node kvorum_load CLI11::CLI11)
