kvorum_library(kvorum_controller DEPS kvorum_metadata kvorum_balance absl::btree)
