find_library(CRYPT_LIBRARY crypt REQUIRED)  # libxcrypt, for bcrypt
kvorum_library(kvorum_scram DEPS kvorum_protos OpenSSL::Crypto ${CRYPT_LIBRARY})
