kvorum_library(kvorum_etcd_snapshot_file DEPS absl::statusor fmt::fmt OpenSSL::Crypto protobuf::libprotobuf)
