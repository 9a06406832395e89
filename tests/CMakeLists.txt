find_package(GTest REQUIRED)
find_package(benchmark REQUIRED)
include(GoogleTest)

# Each product library is one unity unit. Test programs are larger, and need too much memory that way.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 12)
# What is tested is optimised; the tests themselves compile in half the time without.
set(KVORUM_TEST_OPTIONS -O0)
if(NOT KVORUM_SANITIZE)
  add_compile_options($<$<CONFIG:RelWithDebInfo>:-g0>)  # a failed assertion names its own line
endif()
include(optimized_core.cmake)
kvorum_precompile(kvorum_test_precompiled HEADERS gmock/gmock.h gtest/gtest.h DEPS GTest::gmock)
# All that ctest runs.
add_custom_target(tested)
# kvorum_test(name LABEL label DEPS ... [SOURCES ...] [TIMEOUT s] [PER_CASE]): one gtest executable
# from every *_test.cc of the calling folder; each test case of it is a ctest when PER_CASE is given.
function(kvorum_test name)
  cmake_parse_arguments(ARG "PER_CASE" "LABEL;TIMEOUT" "DEPS;SOURCES" ${ARGN})
  if(NOT ARG_SOURCES)
    file(GLOB ARG_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
  endif()
  if(NOT ARG_SOURCES)
    return()
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  if(KVORUM_SANITIZE)  # a program that only computes takes many times as long
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 6")
  endif()
  kvorum_binary(${name} SOURCES ${ARG_SOURCES} DEPS ${ARG_DEPS} kvorum_source_path GTest::gmock GTest::gtest_main)
  target_compile_options(${name} PRIVATE ${KVORUM_TEST_OPTIONS})
  add_dependencies(tested ${name})
  if(ARG_PER_CASE)
    gtest_discover_tests(${name} DISCOVERY_TIMEOUT 60
                         PROPERTIES LABELS ${ARG_LABEL} TIMEOUT ${ARG_TIMEOUT})
  else()
    add_test(NAME ${name} COMMAND ${name})
    set_tests_properties(${name} PROPERTIES LABELS ${ARG_LABEL} TIMEOUT ${ARG_TIMEOUT})
  endif()
endfunction()

# kvorum_script_test(name script [arguments...]): runs a script of the calling folder with the directory of the programs.
function(kvorum_script_test name script)
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 1200)
endfunction()

# kvorum_long_tests(names...): starts these tests early, so that the run does not end with one of them alone.
function(kvorum_long_tests)
  set_tests_properties(${ARGN} PROPERTIES COST 100)
endfunction()

# kvorum_background_test(name label command...): a test that only computes. These run one at a time at a low
# priority, and so use the time in which the other tests wait.
function(kvorum_background_test name label)
  add_test(NAME ${name} COMMAND nice ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 3600 COST 200 RESOURCE_LOCK background)
endfunction()

set(TEST_FOLDERS support unit protocol scenario sim storage integration locks brokers contract store partitions proxies manual isolation kafka etcd trouble page released deploy bench fuzz shell tools)
if(NOT KVORUM_SANITIZE AND NOT KVORUM_MUTANTS)
  list(APPEND TEST_FOLDERS schema java go)  # they test no C++
endif()
if(KVORUM_FUZZ)
  set(TEST_FOLDERS fuzz)
endif()
if(KVORUM_MUTANTS)
  list(REMOVE_ITEM TEST_FOLDERS go integration locks brokers contract store partitions proxies manual isolation kafka etcd trouble page released bench shell)  # there is no daemon
endif()
foreach(folder ${TEST_FOLDERS})
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

# The programs of the first tier of tiers.txt.
if(TARGET integration_test)
  add_custom_target(first_tier)
  add_dependencies(first_tier raft_unit_test raft_protocol_test raft_scenario_test storage_unit_test storage_test
                   metadata_unit_test commands_unit_test shards_unit_test controller_test node_test
                   integration_test locks_test store_driver node_driver)
  if(TARGET kvorum_tsan_grpc)
    add_dependencies(first_tier kvorum_tsan_grpc)
  endif()
endif()
