add_subdirectory(types)
# The interface and the files of a data directory are one library.
file(GLOB sources CONFIGURE_DEPENDS *.cc datadir/*.cc)
kvorum_library(kvorum_storage SOURCES ${sources} DEPS kvorum_storage_types)
add_subdirectory(memory)
add_subdirectory(rocksdb)
