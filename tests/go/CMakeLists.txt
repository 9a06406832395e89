# Go is built by a test, because nothing else needs it.
set(bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
add_test(NAME go_build COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build.sh ${bin})
set_tests_properties(go_build PROPERTIES FIXTURES_SETUP go LABELS integration TIMEOUT 1800 SKIP_RETURN_CODE 77)

function(go_test name script)
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/with_go.sh ${PROJECT_SOURCE_DIR}/tests/${script} ${bin} ${ARGN})
  set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED go LABELS integration TIMEOUT 1200 SKIP_RETURN_CODE 77)
endfunction()

go_test(go_library_test go/library_test.py)
go_test(go_scenarios_test brokers/compiled_scenarios_test.py go_scenario_steps)
go_test(broker_go_test brokers/broker_test.py ${bin}/go_small_broker)
go_test(broker_example_test brokers/example_broker_test.py)
go_test(node_go_test partitions/node_test.py go)
go_test(node_witness_go_test partitions/node_witness_test.py go)
go_test(claim_replay_go_test partitions/claim_replay_test.py go)
set_property(TEST claim_replay_go_test APPEND PROPERTY FIXTURES_REQUIRED transcripts)
kvorum_long_tests(go_build)

go_test(go_module_test go/module_test.py)
set_tests_properties(go_module_test PROPERTIES LABELS slow)
