kvorum_test(cli_unit_test LABEL unit DEPS kvorum_cli kvorum_cmd kvorum_test_support)
