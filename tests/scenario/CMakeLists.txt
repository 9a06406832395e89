kvorum_library(kvorum_scenario SOURCES scenario_env.cc DEPS kvorum_raft_harness)
kvorum_test(raft_scenario_test LABEL scenario DEPS kvorum_scenario)
target_compile_options(kvorum_scenario PRIVATE ${KVORUM_TEST_OPTIONS})
