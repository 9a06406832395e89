kvorum_test(page_unit_test LABEL unit DEPS kvorum_admin)
