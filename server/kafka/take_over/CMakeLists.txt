# The agreement is a library of its own, so that its tests need no network.
kvorum_library(kvorum_agreement SOURCES agreement.cc switch_directory.cc DEPS kvorum_kraft_files kvorum_storage)
file(GLOB sources CONFIGURE_DEPENDS *.cc ../check/*.cc)
list(FILTER sources EXCLUDE REGEX "/(agreement|switch_directory).cc$")
kvorum_library(kvorum_take_over SOURCES ${sources} DEPS kvorum_agreement kvorum_bootstrap kvorum_kafka_client)
foreach(library kvorum_agreement kvorum_take_over)
  target_compile_options(${library} PRIVATE ${KVORUM_COLD_CODE})
endforeach()
