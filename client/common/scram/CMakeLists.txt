kvorum_library(kvorum_scram DEPS kvorum_protos OpenSSL::Crypto)
