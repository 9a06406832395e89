kvorum_library(kvorum_leader DEPS kvorum_commands absl::btree)
