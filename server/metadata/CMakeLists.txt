file(GLOB METADATA_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc
     ${CMAKE_CURRENT_SOURCE_DIR}/*/*.cc)
kvorum_library(kvorum_metadata SOURCES ${METADATA_SOURCES} DEPS kvorum_base kvorum_protos
               absl::btree absl::inlined_vector absl::strings)
