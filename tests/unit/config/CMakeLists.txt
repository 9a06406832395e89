kvorum_test(config_test LABEL unit DEPS kvorum_config kvorum_net)
