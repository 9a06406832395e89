kvorum_test(take_over_unit_test LABEL unit DEPS kvorum_agreement)
