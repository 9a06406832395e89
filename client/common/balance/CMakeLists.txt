kvorum_library(kvorum_balance DEPS absl::inlined_vector)
