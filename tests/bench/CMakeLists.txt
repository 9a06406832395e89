kvorum_library(kvorum_load SOURCES load.cc thread_costs.cc DEPS kvorum_test_support kvorum_grpc)
kvorum_library(kvorum_bench_systems
               SOURCES cold_catch_up.cc fan.cc systems/contenders.cc systems/etcd.cc
                       systems/etcd_api.cc systems/floor.cc systems/kvorum.cc
               DEPS kvorum_load kvorum_etcd_grpc)
kvorum_binary(bare_server SOURCES bare_server.cc
              DEPS kvorum_rpc kvorum_etcd_grpc $<TARGET_NAME_IF_EXISTS:PkgConfig::JEMALLOC>)
foreach(bench write_bench stream_bench)
  kvorum_binary(${bench} SOURCES ${bench}.cc DEPS kvorum_bench_systems CLI11::CLI11)
  add_dependencies(${bench} bare_server)
endforeach()
foreach(bench failover_bench snapshot_bench)
  kvorum_binary(${bench} SOURCES ${bench}.cc DEPS kvorum_load kvorum_integration CLI11::CLI11)
endforeach()
# These main files contain no measured code, and compile in half the time without optimization.
foreach(bench write_bench stream_bench failover_bench)
  target_compile_options(${bench} PRIVATE ${KVORUM_TEST_OPTIONS})
endforeach()
kvorum_binary(library_load SOURCES libraries/load.cc DEPS kvorum_client)
kvorum_binary(micro_bench SOURCES micro_bench.cc
              DEPS kvorum_publish kvorum_observability kvorum_storage_types benchmark::benchmark)
kvorum_binary(balance_bench SOURCES balance_bench.cc DEPS kvorum_controller GTest::gmock benchmark::benchmark)
kvorum_binary(partition_bench SOURCES partition_bench.cc partition_cluster.cc
              DEPS kvorum_node kvorum_load CLI11::CLI11)

# No test needs these, so only the target `benchmarks` builds them.
get_directory_property(targets BUILDSYSTEM_TARGETS)
set_target_properties(${targets} PROPERTIES EXCLUDE_FROM_ALL TRUE)
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")  # an unoptimized benchmark would mislead
  add_custom_target(benchmarks)
  add_dependencies(benchmarks ${targets} kvorumd kvorumctl)
endif()

add_subdirectory(kafka)
