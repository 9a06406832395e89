kvorum_test(kafka_move_unit_test LABEL unit DEPS kvorum_kafka_move)
