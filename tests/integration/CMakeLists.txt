# Real processes on loopback. The tests find the programs beside themselves, in bin/.
file(GLOB helpers CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
set(timed ${CMAKE_CURRENT_SOURCE_DIR}/failover_time_test.cc)
file(GLOB torture CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_torture_test.cc)
file(GLOB bad_input CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/bad_*input_test.cc)
list(REMOVE_ITEM helpers ${tests})
list(REMOVE_ITEM tests ${timed} ${torture} ${bad_input} ${CMAKE_CURRENT_SOURCE_DIR}/daemon_process_test.cc)

kvorum_library(kvorum_integration SOURCES ${helpers}
               DEPS kvorum_test_support kvorum_grpc GTest::gtest)
kvorum_test(integration_test LABEL integration PER_CASE TIMEOUT 600 SOURCES ${tests}
            DEPS kvorum_integration)
target_compile_definitions(integration_test PRIVATE KVORUM_IS_DEBUG=$<CONFIG:Debug>)
# These cases run in one process, because they share a cluster.
kvorum_test(bad_input_test LABEL integration TIMEOUT 600 SOURCES ${bad_input} DEPS kvorum_integration)
kvorum_test(failover_time_test LABEL integration TIMEOUT 600 SOURCES ${timed}
            DEPS kvorum_integration)
set_tests_properties(failover_time_test PROPERTIES RUN_SERIAL TRUE)
kvorum_test(daemon_process_test LABEL integration PER_CASE TIMEOUT 600
            SOURCES daemon_process_test.cc DEPS kvorum_integration)
add_dependencies(daemon_process_test kvorumd kvorumctl kvorum_thread_limit)
# Many rounds in a run of its own; a few of the same among the others.
add_executable(torture_test ${torture})
add_dependencies(tested torture_test)
target_compile_options(torture_test PRIVATE ${KVORUM_TEST_OPTIONS})
target_compile_options(kvorum_integration PRIVATE ${KVORUM_TEST_OPTIONS})
target_link_libraries(torture_test PRIVATE kvorum_integration GTest::gmock GTest::gtest_main
                                           kvorum_flags)
foreach(subject PowerLoss Snapshot)
  add_test(NAME ${subject}Torture COMMAND torture_test --gtest_filter=${subject}TortureTest.*)
  set_tests_properties(${subject}Torture PROPERTIES LABELS slow TIMEOUT 3600 RUN_SERIAL TRUE)
  add_test(NAME ${subject}TortureShort COMMAND torture_test --gtest_filter=${subject}TortureTest.*)
  set_tests_properties(${subject}TortureShort PROPERTIES LABELS integration TIMEOUT 600
                       ENVIRONMENT "KVORUM_TORTURE_ROUNDS=8;KVORUM_TORTURE_SEED=1")
endforeach()
set_tests_properties(PowerLossTorture PowerLossTortureShort PROPERTIES
                     SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\]")
# These run the commands of the runbooks in docs/operations.
foreach(test manual_test kafka_manual_test secured_manual_test)
  add_test(NAME ${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py
                                ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(${test} PROPERTIES LABELS integration TIMEOUT 1200 SKIP_RETURN_CODE 77)
endforeach()
add_test(NAME auto_join_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/auto_join_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(auto_join_test PROPERTIES LABELS integration TIMEOUT 600)
add_test(NAME filling_disk_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/filling_disk_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(filling_disk_test PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
add_test(NAME true_health_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/true_health_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(true_health_test PROPERTIES LABELS integration TIMEOUT 900)
add_test(NAME safe_defaults_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/safe_defaults_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(safe_defaults_test PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
add_test(NAME tenant_operator_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tenant_operator_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(tenant_operator_test PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
# The same with TLS and ACLs, but for what expects plaintext or the whole stream, which only brokers get.
set(secured BrokerTest CliTest FailoverTest FilteredSubscriptionTest MembershipTest ObserverTest PartitionTest
            RestartTest SnapshotTest StatusTest TransactionTest WaitingWritesTest)
list(TRANSFORM secured APPEND ".*")
list(JOIN secured ":" secured)
set(plaintext ObserverTest.ItsSubscribers* ObserverTest.TakesOver* ObserverTest.WaitsForIts* SnapshotTest.ASubscriber*
              TransactionTest.TheCommandLine*)
list(JOIN plaintext ":" plaintext)
add_test(NAME secured_test COMMAND integration_test --gtest_filter=${secured}-${plaintext})
set_tests_properties(secured_test PROPERTIES LABELS slow TIMEOUT 1200 RUN_SERIAL TRUE
                                             ENVIRONMENT KVORUM_TEST_SECURE=1)
add_test(NAME secured_short_test
         COMMAND integration_test --gtest_filter=BrokerTest.*:FailoverTest.*:MembershipTest.*)
set_tests_properties(secured_short_test PROPERTIES LABELS integration TIMEOUT 1200
                                                   ENVIRONMENT KVORUM_TEST_SECURE=1)
# The same storm for longer, over a hundred brokers.
add_test(NAME propagation_storm_test
         COMMAND integration_test --gtest_filter=PropagationTest.EveryAnswerIsTrue*)
set_tests_properties(propagation_storm_test PROPERTIES LABELS slow TIMEOUT 900 RUN_SERIAL TRUE
                     ENVIRONMENT "KVORUM_STORM_SECONDS=300;KVORUM_STORM_BROKERS=100")
# The drill on a backup of 100,000 entries and as many partitions; it prints its seconds.
add_test(NAME restore_drill_test
         COMMAND integration_test --gtest_filter=BackupScriptsTest.TheDrill*)
set_tests_properties(restore_drill_test PROPERTIES LABELS slow TIMEOUT 600 RUN_SERIAL TRUE
                     ENVIRONMENT KVORUM_DRILL_SIZE=100000)
foreach(test integration_test bad_input_test failover_time_test torture_test)
  add_dependencies(${test} kvorumd kvorumctl demo_broker kvorum_wall_clock)
endforeach()
kvorum_long_tests(manual_test secured_short_test)
