kvorum_library(kvorum_net DEPS kvorum_runtime kvorum_security kvorum_asio OpenSSL::SSL)
