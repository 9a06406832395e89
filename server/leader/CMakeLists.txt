kvorum_library(kvorum_leader DEPS kvorum_metadata absl::btree)
