# The installed headers alone, for server code that shares header-only parts with the client.
add_library(kvorum_client_headers INTERFACE)
target_include_directories(kvorum_client_headers INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/include)

file(GLOB sources CONFIGURE_DEPENDS src/*.cc)
kvorum_library(kvorum_client SOURCES ${sources} DEPS kvorum_certificates kvorum_grpc gRPC::grpc++
               absl::status absl::strings fmt::fmt)
target_include_directories(kvorum_client PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
kvorum_position_independent(kvorum_client kvorum_certificates)
add_library(Kvorum::client ALIAS kvorum_client)
target_compile_features(kvorum_client INTERFACE cxx_std_23)
# The linker keeps one copy of each template, which can be the application's.
target_compile_definitions(kvorum_client INTERFACE ${KVORUM_STEADY_WAITS})
if(NOT KVORUM_INSTALL)
  return()
endif()

# find_package(Kvorum) for programs outside this tree: target Kvorum::client, headers "client/…".
include(CMakePackageConfigHelpers)
set(KVORUM_CMAKE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/Kvorum)
set_target_properties(kvorum_client PROPERTIES EXPORT_NAME client)
target_include_directories(
  kvorum_client INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/kvorum-client>)
set_target_properties(kvorum_certificates PROPERTIES EXPORT_NAME certificates)
install(TARGETS kvorum_client kvorum_certificates EXPORT KvorumTargets
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client)
set(public_headers broker_session.h cached_settings.h cached_things.h controller_client.h election.h
    endpoints.h entry_watch.h ephemeral_entry.h kvorum.h lock.h metadata_cache.h metadata_changes.h
    metadata_watcher.h record_text.h grant.h isr_keeper.h node.h router.h session.h status.h stored_entry.h
    transaction.h transport_security.h)
# Applications do not need these, but they were released and public headers include some of them.
set(internal_headers acknowledging_listener.h call_batcher.h call_timer.h channels.h
    content_digest.h copy_check.h entity_hash.h newest_position.h random_id.h retry.h shown_text.h
    stream_assembler.h time_point.h write_pipeline.h)
set(headers ${public_headers} ${internal_headers})
list(TRANSFORM headers PREPEND include/client/)
install(FILES ${headers}
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/kvorum-client/client COMPONENT client)
install(EXPORT KvorumTargets NAMESPACE Kvorum:: DESTINATION ${KVORUM_CMAKE_DIR} COMPONENT client)
configure_package_config_file(KvorumConfig.cmake.in KvorumConfig.cmake
                              INSTALL_DESTINATION ${KVORUM_CMAKE_DIR})
write_basic_package_version_file(KvorumConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES KvorumRe2.cmake ${CMAKE_CURRENT_BINARY_DIR}/KvorumConfig.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/KvorumConfigVersion.cmake
        DESTINATION ${KVORUM_CMAKE_DIR} COMPONENT client)
