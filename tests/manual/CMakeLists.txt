# readme_test.py builds the programs itself, so .ci/run starts it.
kvorum_script_test(tutorial_test tutorial_test.py)
kvorum_script_test(api_page_test tutorial_test.py docs/reference/api.md)
set_tests_properties(api_page_test PROPERTIES SKIP_RETURN_CODE 77)
kvorum_script_test(etcd_pages_test etcd_pages_test.py)
set_tests_properties(etcd_pages_test PROPERTIES FIXTURES_REQUIRED etcd SKIP_RETURN_CODE 77)
