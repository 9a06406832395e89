kvorum_library(kvorum_backup DEPS kvorum_metadata kvorum_text OpenSSL::Crypto)
