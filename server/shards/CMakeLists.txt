kvorum_library(kvorum_shards DEPS kvorum_leader absl::btree)
