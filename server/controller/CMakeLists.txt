file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_library(kvorum_controller SOURCES ${sources} DEPS kvorum_leader kvorum_shards kvorum_balance absl::btree)
