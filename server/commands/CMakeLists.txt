file(GLOB sources CONFIGURE_DEPENDS */*.cc)
kvorum_library(kvorum_commands SOURCES ${sources} DEPS kvorum_metadata)
