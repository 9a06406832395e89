kvorum_test(health_unit_test LABEL unit DEPS kvorum_health)
