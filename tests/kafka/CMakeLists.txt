# Tests with Apache Kafka's own brokers and clients. README.md describes them.
function(kafka_test name label timeout)
  add_test(NAME kafka_${name}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(kafka_${name} PROPERTIES LABELS ${label} TIMEOUT ${timeout} PROCESSORS 2)
endfunction()

kafka_test(listener_test kafka 1800)
kafka_test(login_test kafka 1800)
kafka_test(permissions_test kafka 1800)
kafka_test(security_test kafka 1800)
kafka_test(admin_test kafka 1800)
kafka_test(history_test kafka 1800)
kafka_test(cluster_test kafka 1800)
kafka_test(fencing_test kafka 1800)
kafka_test(policy_test kafka 1800)
kafka_test(balance_test kafka 1800)
add_test(NAME kafka_disrupted_balancing
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/balance_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --disrupt)
set_tests_properties(kafka_disrupted_balancing PROPERTIES LABELS slow TIMEOUT 1500 PROCESSORS 2)
kafka_test(balance_run slow 1800)
kafka_test(format_test kafka 1800)
kafka_test(metric_names_test kafka 1800)
set_tests_properties(kafka_metric_names_test PROPERTIES SKIP_RETURN_CODE 77)
kafka_test(recovery_test kafka 1800)
kafka_test(lost_machine_test slow 900)
kafka_test(vanished_controllers_test slow 1500)
add_test(NAME kafka_vanished_kraft_controllers COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/vanished_controllers_test.py
                                                       ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --from-kraft)
add_test(NAME kafka_fencing_under_overload
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lost_machine_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --overload 180)
set_tests_properties(kafka_lost_machine_test kafka_vanished_controllers_test kafka_vanished_kraft_controllers
                     kafka_fencing_under_overload PROPERTIES LABELS slow TIMEOUT 1500 PROCESSORS 2 SKIP_RETURN_CODE 77)
kafka_test(jbod_test slow 900)
kafka_test(migration_test kafka 1800)
kafka_test(drop_in_test kafka 1800)
add_test(NAME kafka_drop_in_run
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/drop_in_run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --moves 1)
set_tests_properties(kafka_drop_in_run PROPERTIES LABELS kafka TIMEOUT 1800 PROCESSORS 2)
function(drop_in_run name)
  add_test(NAME kafka_drop_in_${name}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/drop_in_run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${ARGN})
  set_tests_properties(kafka_drop_in_${name} PROPERTIES LABELS slow TIMEOUT 1800 PROCESSORS 2)
endfunction()
drop_in_run(lost_volumes --static --lose)
drop_in_run(oldest_static --version 4.0.2 --static --security SSL --lose)
drop_in_run(oldest_dynamic --version 4.0.2 --security PLAIN)
drop_in_run(scram --security SCRAM-SHA-512)
kafka_test(membership_test kafka 1800)
kafka_test(admission_rules_test kafka 600)
kafka_test(large_segment_test slow 600)
foreach(seed 1 51)
  add_test(NAME kafka_admission_from_seed_${seed}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/random_admission_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                   --first-seed ${seed} --seeds 50)
  set_tests_properties(kafka_admission_from_seed_${seed} PROPERTIES LABELS slow TIMEOUT 1800 PROCESSORS 2)
endforeach()
kafka_test(life_cycle_run slow 1800)
kafka_test(separation_run slow 1800)
function(life_test name label)
  add_test(NAME kafka_life_${name}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/life_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${ARGN})
  set_tests_properties(kafka_life_${name} PROPERTIES LABELS ${label} TIMEOUT 3600)
endfunction()
life_test(test kafka --seeds 5 --no-shrink)
foreach(seed RANGE 6 60 5)
  life_test(from_seed_${seed} slow --first-seed ${seed} --seeds 5 --no-shrink)
endforeach()
foreach(seed RANGE 101 104)
  life_test(with_kafka_${seed} slow --first-seed ${seed} --kraft --stock-brokers --no-shrink)
  set_tests_properties(kafka_life_with_kafka_${seed} PROPERTIES PROCESSORS 2)
endforeach()
# These also run on Kvorum's own settings. CI has the one whose expectations differ most.
foreach(test permissions admin history cluster fencing policy balance recovery)
  add_test(NAME kafka_${test}_on_own_settings
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(kafka_${test}_on_own_settings PROPERTIES LABELS slow TIMEOUT 1800 PROCESSORS 2
                                                                ENVIRONMENT CONTROLLER_COMMAND=run)
endforeach()
set_tests_properties(kafka_permissions_on_own_settings PROPERTIES LABELS kafka)
set_tests_properties(kafka_permissions_on_own_settings kafka_permissions_test PROPERTIES RESOURCE_LOCK permission_logs)
kafka_test(fault_run slow 1500)
kafka_test(pause_run slow 900)
kafka_test(join_run slow 900)
set(tests_without_jvm kafka_listener_test kafka_login_test kafka_life_test kafka_admission_rules_test)
set_tests_properties(${tests_without_jvm} PROPERTIES PROCESSORS 1)
kvorum_long_tests(kafka_admin_test kafka_history_test kafka_cluster_test kafka_login_test kafka_recovery_test)
foreach(scenario restore recover)
  foreach(name kafka_${scenario}_test kafka_${scenario}_on_own_settings)
    add_test(NAME ${name}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/restore_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${scenario})
    set_tests_properties(${name} PROPERTIES LABELS slow TIMEOUT 900 PROCESSORS 2 SKIP_RETURN_CODE 77)
  endforeach()
  set_tests_properties(kafka_${scenario}_on_own_settings PROPERTIES ENVIRONMENT CONTROLLER_COMMAND=run)
endforeach()

add_test(NAME kafka_permissions_on_kraft COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/permissions_test.py kraft)
add_test(NAME kafka_secured_fault_run
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fault_run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --security SSL)
add_test(NAME kafka_fencing_behind_proxies
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fencing_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} proxied)
add_test(NAME kafka_long_histories
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/history_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --seeds 20 --rounds 4)
add_test(NAME kafka_quota_on_kraft COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/policy_test.py kraft)
add_test(NAME kafka_recovery_from_kraft COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/recovery_test.py
                                                ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --from-kraft --security SSL)
add_test(NAME kafka_recovery_with_crash
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/recovery_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --crash-leader)
set_tests_properties(kafka_quota_on_kraft kafka_recovery_from_kraft kafka_recovery_with_crash
                     kafka_permissions_on_kraft kafka_secured_fault_run kafka_fencing_behind_proxies kafka_long_histories
                     PROPERTIES LABELS slow TIMEOUT 1500 PROCESSORS 2)
foreach(quorum static dynamic)
  add_test(NAME kafka_combined_run_${quorum}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/combined_run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${quorum})
  set_tests_properties(kafka_combined_run_${quorum} PROPERTIES LABELS slow TIMEOUT 900 PROCESSORS 2)
endforeach()
foreach(scenario dynamic static stale)
  add_test(NAME kafka_migration_run_${scenario}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/migration_run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${scenario})
  set_tests_properties(kafka_migration_run_${scenario} PROPERTIES LABELS slow TIMEOUT 900 PROCESSORS 2)
endforeach()

add_test(NAME kafka_admission_test
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/admission_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} sasl-ssl)
set_tests_properties(kafka_admission_test PROPERTIES LABELS kafka TIMEOUT 900 PROCESSORS 2)
add_test(NAME kafka_admission_of_other_setups
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/admission_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} sasl-ssl-mutual
                 sasl-plaintext allow-everyone ssl-required ssl-requested ssl-none plaintext-acls plaintext)
set_tests_properties(kafka_admission_of_other_setups PROPERTIES LABELS slow TIMEOUT 1500 PROCESSORS 2)

# The tests above start many JVMs, so ctest creates the archive of their classes first.
get_property(jvm_tests DIRECTORY PROPERTY TESTS)
list(REMOVE_ITEM jvm_tests ${tests_without_jvm})
set_tests_properties(${jvm_tests} PROPERTIES FIXTURES_REQUIRED kafka_classes)
add_test(NAME kafka_class_archive COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/class_archive.py)
set_tests_properties(kafka_class_archive PROPERTIES LABELS kafka TIMEOUT 900 COST 1000 FIXTURES_SETUP kafka_classes)

add_test(NAME kafka_reference_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/reference_test.py)
set_tests_properties(kafka_reference_test PROPERTIES LABELS unit)

get_directory_property(extended TESTS)
list(REMOVE_ITEM extended kafka_drop_in_run kafka_class_archive)
kvorum_extended_tests(${extended})

add_subdirectory(codec)
