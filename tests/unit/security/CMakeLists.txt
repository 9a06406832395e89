kvorum_test(security_test LABEL unit DEPS kvorum_rpc kvorum_test_support)
