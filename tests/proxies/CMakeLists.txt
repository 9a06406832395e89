kvorum_script_test(forwarding_test forwarding_test.py)
kvorum_script_test(relay_test relay_test.py)
kvorum_script_test(keepalive_test keepalive_test.py)
if(NOT KVORUM_SANITIZE)  # Java is not built there
  kvorum_script_test(proxy_test proxy_test.py -k test_nginx -k test_two_haproxy)
  kvorum_script_test(proxy_matrix_test proxy_test.py --outlast-leases)
  set_tests_properties(proxy_test proxy_matrix_test PROPERTIES FIXTURES_REQUIRED "java;go")
  set_tests_properties(proxy_matrix_test PROPERTIES LABELS slow TIMEOUT 3000)
  # `tests/run.sh -R` builds the targets of a test's own folder.
  add_custom_target(proxy_programs ALL)
  add_dependencies(proxy_programs node_driver)
endif()
