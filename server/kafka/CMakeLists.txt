file(GLOB format_sources CONFIGURE_DEPENDS wire/*.cc view/*.cc)
kvorum_library(kvorum_kafka_view SOURCES ${format_sources} DEPS kvorum_metadata)
file(GLOB file_sources CONFIGURE_DEPENDS kraft_files/*.cc properties/*.cc)
kvorum_library(kvorum_kraft_files SOURCES ${file_sources} DEPS kvorum_kafka_view kvorum_backup kvorum_config
                                                                        kvorum_commands kvorum_certificates kvorum_scram)
file(GLOB front_sources CONFIGURE_DEPENDS front/*.cc)
kvorum_library(kvorum_kafka_front SOURCES ${front_sources} DEPS kvorum_controller kvorum_kafka_view kvorum_scram absl::btree)

file(GLOB net_sources CONFIGURE_DEPENDS net/*.cc)
kvorum_library(kvorum_kafka SOURCES ${net_sources} DEPS kvorum_kafka_front kvorum_runtime kvorum_net
                                                      kvorum_security OpenSSL::SSL)

file(GLOB client_sources CONFIGURE_DEPENDS client/*.cc)
kvorum_library(kvorum_kafka_client SOURCES ${client_sources} DEPS kvorum_kraft_files kvorum_runtime kvorum_net
                                                                kvorum_scram kvorum_security OpenSSL::SSL)
target_compile_options(kvorum_kafka_client PRIVATE ${KVORUM_COLD_CODE})
