kvorum_test(http_unit_test LABEL unit DEPS kvorum_http kvorum_test_support)
