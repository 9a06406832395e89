kvorum_test(trouble_test LABEL unit DEPS kvorum_faults)
