kvorum_test(shards_unit_test LABEL unit DEPS kvorum_controller)
