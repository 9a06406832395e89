foreach(check check_layers check_levels check_costs check_citations check_citations_test check_mutants cached_compile_test lint_test
        precompiled_headers_test run_scripts_test apt_lock_test step_runner_test nightly_test)
  add_test(NAME ${check} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${check}.py)
  set_tests_properties(${check} PROPERTIES LABELS unit)
endforeach()
set_tests_properties(lint_test PROPERTIES LABELS lint)
if(NOT KVORUM_SANITIZE AND NOT KVORUM_MUTANTS)  # those builds lack some tests
  add_test(NAME check_tiers COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_tiers.py ${CMAKE_BINARY_DIR})
  set_tests_properties(check_tiers PROPERTIES LABELS unit)
endif()
add_executable(skipping_gtest skipping_gtest.cc)
target_link_libraries(skipping_gtest PRIVATE GTest::gtest_main kvorum_flags)
add_dependencies(tested skipping_gtest)
add_test(NAME run_ctest_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/run_ctest_test.py
                                     $<TARGET_FILE:skipping_gtest>)
set_tests_properties(run_ctest_test PROPERTIES LABELS unit TIMEOUT 1200)
add_test(NAME check_reference COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/generate_reference.py
                                      --check ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(check_reference PROPERTIES LABELS unit TIMEOUT 1200)
# With the names of the table; an integration test has those that a cluster serves.
add_test(NAME check_monitoring COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_monitoring.py)
set_tests_properties(check_monitoring PROPERTIES LABELS unit SKIP_RETURN_CODE 77)
kvorum_background_test(subproject_test integration ${CMAKE_CURRENT_SOURCE_DIR}/subproject_test.sh)
add_test(NAME subproject_whole_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/subproject_test.sh --whole)
set_tests_properties(subproject_whole_test PROPERTIES LABELS slow TIMEOUT 1800)
if(KVORUM_SANITIZE STREQUAL "thread")
  add_library(kvorum_tsan_grpc MODULE tsan_alarm.cc tsan_grpc.cc)
  target_link_libraries(kvorum_tsan_grpc PRIVATE ${CMAKE_DL_LIBS})
  # Scripts that tests run load it, too: it brings neither the sanitizer nor gRPC.
  target_compile_options(kvorum_tsan_grpc PRIVATE -fno-sanitize=thread)
  target_link_options(kvorum_tsan_grpc PRIVATE -fno-sanitize=thread)
  set_target_properties(kvorum_tsan_grpc PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY
                                                    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_dependencies(tested kvorum_tsan_grpc)
endif()
