kvorum_library(kvorum_certificates DEPS OpenSSL::Crypto fmt::fmt)
