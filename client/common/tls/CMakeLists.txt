file(GLOB sources CONFIGURE_DEPENDS *.cc ../file/*.cc)
kvorum_library(kvorum_certificates SOURCES ${sources} DEPS OpenSSL::Crypto absl::statusor absl::strings fmt::fmt)
