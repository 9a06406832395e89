# The deterministic simulator: README.md.
file(GLOB SIM_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc
     ${CMAKE_CURRENT_SOURCE_DIR}/checkers/*.cc)
file(GLOB SIM_KAFKA_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/kafka/*.cc)
file(GLOB SIM_SERVICE_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/services/*.cc)
file(GLOB SIM_TENANT_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/tenants/*.cc)
# The model nodes run the client's state machines, which do not need the rest of that library.
list(APPEND SIM_SERVICE_SOURCES ${PROJECT_SOURCE_DIR}/client/cpp/src/lease_state.cc
     ${PROJECT_SOURCE_DIR}/client/cpp/src/partition_table.cc)
kvorum_binary(kvorum_sim SOURCES ${SIM_SOURCES} ${SIM_KAFKA_SOURCES} ${SIM_SERVICE_SOURCES} ${SIM_TENANT_SOURCES}
              DEPS kvorum_etcd_front kvorum_identity kvorum_kafka_front kvorum_node kvorum_storage_memory CLI11::CLI11)
target_include_directories(kvorum_sim PRIVATE ${PROJECT_SOURCE_DIR}/client/cpp/include)
kvorum_optimize(kvorum_sim)
add_dependencies(tested kvorum_sim)

kvorum_test(sim_service_failures_test LABEL sim DEPS kvorum_controller
            SOURCES failures/all_mechanisms_test.cc failures/failure_cases_test.cc
                    failures/service_process.cc failures/service_world.cc
                    ${PROJECT_SOURCE_DIR}/client/cpp/src/lease_state.cc
                    ${PROJECT_SOURCE_DIR}/client/cpp/src/partition_table.cc)
target_include_directories(sim_service_failures_test PRIVATE ${PROJECT_SOURCE_DIR}/client/cpp/include)

kvorum_binary(sim_placement_test SOURCES placement/placement_test.cc placement/placement_world.cc
              DEPS kvorum_controller GTest::gtest_main)
kvorum_optimize(sim_placement_test)
add_dependencies(tested sim_placement_test)
kvorum_background_test(sim_placement sim $<TARGET_FILE:sim_placement_test> --gtest_filter=PlacementTest.*)

# With a sanitizer or without optimization, a run takes many times as long, so the tests use fewer seeds.
if(KVORUM_SANITIZE OR (CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT KVORUM_OPTIMIZE_CORE))
  set(few_seeds TRUE)
endif()

function(kvorum_sim_seeds name label count)
  # Only the fixed seeds, and only all of them, are certain to reach every mark.
  if(few_seeds OR label STREQUAL "slow")
    list(REMOVE_ITEM ARGN --require-marks)
  endif()
  if(few_seeds)
    math(EXPR count "${count} / 20")
  endif()
  kvorum_background_test(${name} ${label} $<TARGET_FILE:kvorum_sim> --seeds ${count} --jobs 2 ${ARGN})
endfunction()

# A third of the seeds are fixed. The others are new on each day that the nightly tests configure the build, and the
# simulator prints them.
string(TIMESTAMP daily_base "%Y%m%d0000000" UTC)
function(kvorum_sim_series name count base)
  if(few_seeds)  # these builds do not run the label slow
    kvorum_sim_seeds(sim_${name} sim ${count} --base ${base} ${ARGN})
    return()
  endif()
  math(EXPR quick "${count} / 3")
  math(EXPR rest "${count} - ${quick}")
  math(EXPR next "${daily_base} + ${base}")
  kvorum_sim_seeds(sim_${name} sim ${quick} --base ${base} ${ARGN})
  kvorum_sim_seeds(sim_more_${name} slow ${rest} --base ${next} ${ARGN})
endfunction()
kvorum_sim_series(seeds 1500 1 --require-marks)
kvorum_sim_series(short_runs 1000 1000000 --seconds 8)
kvorum_sim_series(long_runs 100 2000000 --seconds 180)
kvorum_sim_series(services 900 1 --services --require-marks)
kvorum_sim_series(tenants 600 1 --tenants --require-marks)
set(exhaustive $<TARGET_FILE:kvorum_sim> --exhaustive --nodes 3 --ops 1 --crashes 1 --timeouts 1
               --depth 40)
kvorum_background_test(sim_exhaustive sim ${exhaustive} --max-states 9000)
kvorum_background_test(sim_exhaustive_diverged sim ${exhaustive} --diverged --max-states 9000)
kvorum_sim_seeds(sim_kafka sim 300 --base 1 --kafka --require-marks)
if(NOT few_seeds)
  kvorum_background_test(sim_commit_seeds sim ${CMAKE_CURRENT_SOURCE_DIR}/commit_seeds.sh $<TARGET_FILE:kvorum_sim>)
  kvorum_sim_seeds(sim_more_kafka slow 300 --base ${daily_base} --kafka)
  kvorum_background_test(sim_large_placement slow $<TARGET_FILE:sim_placement_test> --gtest_filter=Large*)
  # These searches fail unless they are deep enough to commit and to truncate.
  kvorum_background_test(sim_exhaustive_deep slow ${exhaustive} --max-states 180000 --must-commit)
  kvorum_background_test(sim_exhaustive_diverged_deep slow ${exhaustive} --diverged --max-states 180000
                         --must-commit --must-truncate)
endif()
if(KVORUM_MUTANTS)
  add_test(NAME sim_mutants COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/mutants.py
                                    --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(sim_mutants PROPERTIES LABELS slow TIMEOUT 7200)
endif()
foreach(scenario slow_disks slow_loops hung_disk)
  kvorum_background_test(sim_${scenario} sim $<TARGET_FILE:kvorum_sim> --overload ${scenario} --seeds 5)
endforeach()
kvorum_background_test(sim_determinism sim ${CMAKE_CURRENT_SOURCE_DIR}/determinism_test.sh
                       $<TARGET_FILE:kvorum_sim> $<$<BOOL:${few_seeds}>:6>)
kvorum_background_test(sim_regressions sim $<TARGET_FILE:kvorum_sim> --regressions
                       ${CMAKE_CURRENT_SOURCE_DIR}/regressions.txt)
