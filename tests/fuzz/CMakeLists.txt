# Of the large libraries only what the parsers need: the fuzzer then builds in a few minutes.
set(PARSED_BY
    client/cpp/src/call_timer.cc client/cpp/src/channels.cc client/flags/command_line.cc client/common/scram/scram.cc
    client/flags/suggestions.cc client/cpp/src/failure.cc client/cpp/src/member_finder.cc
    client/cpp/src/endpoints.cc client/cpp/src/shown_text.cc client/cpp/src/status.cc client/cpp/src/time_point.cc
    client/cpp/src/transport_security.cc server/backup/backup_reader.cc
    server/backup/sha256.cc server/net/listening_sockets.cc
    server/offline/initial_voters.cc server/kafka/wire/codec.cc server/kafka/wire/frame.cc
    server/kafka/wire/batch_reader.cc server/kafka/properties/kafka_text.cc server/kafka/kraft_files/kraft_log.cc
    server/kafka/kraft_files/kraft_records.cc server/kafka/kraft_files/kraft_state.cc server/kafka/properties/jaas.cc
    server/metadata/configs/broker_config_keys.cc server/metadata/configs/config_keys.cc
    server/metadata/configs/group_config_keys.cc server/metadata/configs/java_syntax.cc
    server/metadata/configs/topic_config_keys.cc server/commands/common/paging.cc
    server/metadata/record_codec.cc server/metadata/common/request_checks.cc server/node/control_codec.cc
    server/raft/voter_set.cc server/security/certificate_owner.cc
    server/rpc/peer/raft_codec.cc server/runtime/clock.cc storage/rocksdb/status_convert.cc
    storage/rocksdb/wal_check.cc)
list(TRANSFORM PARSED_BY PREPEND ${CMAKE_SOURCE_DIR}/)
foreach(source ${PARSED_BY})
  if(NOT EXISTS ${source})  # else only the next one to fuzz would notice
    message(FATAL_ERROR "${source} is gone: name in tests/fuzz/CMakeLists.txt what took its place")
  endif()
endforeach()

if(NOT KVORUM_FUZZ)
  kvorum_test(fuzz_corpus_test LABEL unit SOURCES corpus_test.cc parsers.cc
              DEPS kvorum_cmd kvorum_cli kvorum_kafka_view kvorum_etcd_gateway)
  return()
endif()

# Names within a file are unique in its folder only.
foreach(source ${PARSED_BY})
  cmake_path(GET source PARENT_PATH folder)
  string(MAKE_C_IDENTIFIER ${folder} folder)
  set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${folder})
endforeach()
kvorum_binary(kvorum_fuzz SOURCES fuzzer.cc parsers.cc ${PARSED_BY}
              DEPS kvorum_certificates kvorum_client_headers kvorum_config kvorum_grpc kvorum_storage gRPC::grpc++
                   kvorum_etcd_gateway kvorum_etcd_snapshot_file
                   RocksDB::rocksdb-shared)
set_target_properties(kvorum_fuzz PROPERTIES UNITY_BUILD_MODE GROUP)
target_link_options(kvorum_fuzz PRIVATE -fsanitize=fuzzer)
# What protoc writes is not ours to look into, and takes long to compile.
target_compile_options(kvorum_protos PRIVATE -O0 -fno-sanitize=all)
target_compile_options(kvorum_grpc PRIVATE -O0 -fno-sanitize=all)
target_compile_options(kvorum_etcd_proto PRIVATE -O0 -fno-sanitize=all)
target_compile_options(kvorum_server_protos PRIVATE -O0 -fno-sanitize=all)
