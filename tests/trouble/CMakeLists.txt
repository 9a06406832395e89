foreach(test dev_cluster_test broker_check_test)
  add_test(NAME ${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py)
  set_tests_properties(${test} PROPERTIES LABELS integration TIMEOUT 1200 ENVIRONMENT_MODIFICATION
                       "PATH=path_list_prepend:${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONDONTWRITEBYTECODE=set:1")
endforeach()
kvorum_long_tests(broker_check_test)
set_tests_properties(broker_check_test PROPERTIES PROCESSORS 2)  # it runs all its checks at once

add_test(NAME check_broker_rules COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/broker_rules_test.py)
set_tests_properties(check_broker_rules PROPERTIES LABELS unit)
