kvorum_library(kvorum_etcd_snapshot_file DEPS kvorum_protos absl::statusor fmt::fmt OpenSSL::Crypto protobuf::libprotobuf)
