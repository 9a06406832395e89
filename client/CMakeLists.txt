add_subdirectory(certificates)
kvorum_library(kvorum_client DEPS kvorum_certificates kvorum_grpc gRPC::grpc++ absl::status
               absl::strings fmt::fmt)
add_library(Kvorum::client ALIAS kvorum_client)
target_compile_features(kvorum_client INTERFACE cxx_std_20)
if(PROJECT_IS_TOP_LEVEL)
  add_subdirectory(text)
  add_subdirectory(cli)
  add_subdirectory(examples)
endif()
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
file(GLOB KVORUM_CLIENT_HEADERS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.h)
install(FILES ${KVORUM_CLIENT_HEADERS}
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/kvorum-client/client COMPONENT client)
install(EXPORT KvorumTargets NAMESPACE Kvorum:: DESTINATION ${KVORUM_CMAKE_DIR} COMPONENT client)
configure_package_config_file(cmake/KvorumConfig.cmake.in KvorumConfig.cmake
                              INSTALL_DESTINATION ${KVORUM_CMAKE_DIR})
write_basic_package_version_file(KvorumConfigVersion.cmake COMPATIBILITY SameMinorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/KvorumConfig.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/KvorumConfigVersion.cmake
        DESTINATION ${KVORUM_CMAKE_DIR} COMPONENT client)
