kvorum_library(kvorum_etcd_api DEPS kvorum_etcd_proto absl::status)
