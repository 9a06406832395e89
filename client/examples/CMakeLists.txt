kvorum_binary(demo_broker SOURCES demo_broker.cc DEPS kvorum_client CLI11::CLI11)
target_compile_options(demo_broker PRIVATE ${KVORUM_COLD_CODE})
install(TARGETS demo_broker RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT client)

kvorum_binary(small_broker SOURCES broker.cc DEPS kvorum_client CLI11::CLI11)
target_compile_options(small_broker PRIVATE ${KVORUM_COLD_CODE})

kvorum_binary(shard_node SOURCES shard_node.cc DEPS kvorum_client)
target_compile_options(shard_node PRIVATE ${KVORUM_COLD_CODE})
