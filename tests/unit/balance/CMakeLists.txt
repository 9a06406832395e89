kvorum_test(balance_test LABEL unit DEPS kvorum_controller kvorum_kafka_client)
kvorum_optimize(balance_test)
kvorum_extended_tests()
