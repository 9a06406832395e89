kvorum_test(certificates_test LABEL unit DEPS kvorum_certificates)
