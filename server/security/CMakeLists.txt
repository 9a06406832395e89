kvorum_library(kvorum_security DEPS kvorum_config kvorum_metadata kvorum_certificates kvorum_scram
                                    OpenSSL::SSL)
