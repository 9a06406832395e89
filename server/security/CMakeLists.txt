kvorum_library(kvorum_security DEPS kvorum_config kvorum_commands kvorum_certificates kvorum_scram
                                    OpenSSL::SSL)
