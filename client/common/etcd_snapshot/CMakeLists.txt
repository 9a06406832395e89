kvorum_library(kvorum_etcd_snapshot_file
               DEPS kvorum_protos kvorum_text absl::statusor fmt::fmt OpenSSL::Crypto protobuf::libprotobuf)
