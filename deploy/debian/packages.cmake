# The Debian packages, each a component: kvorum (the daemon), kvorum-client (kvorumctl) and kvorum-dev
# (the client library). deploy/packages.sh builds them. What only they have is not part of
# `cmake --install`.
set(here ${CMAKE_CURRENT_LIST_DIR})

install(TARGETS kvorumctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tool
        EXCLUDE_FROM_ALL)
foreach(completion "bash;bash-completion/completions;kvorumctl" "zsh;zsh/vendor-completions;_kvorumctl"
                   "fish;fish/vendor_completions.d;kvorumctl.fish")
  list(POP_FRONT completion shell folder name)
  install(FILES ${PROJECT_SOURCE_DIR}/client/cli/shell/kvorumctl.${shell} DESTINATION share/${folder}
          RENAME ${name} COMPONENT tool EXCLUDE_FROM_ALL)
endforeach()
install(FILES ${here}/kvorumd.toml DESTINATION /etc/kvorum COMPONENT daemon EXCLUDE_FROM_ALL)
install(FILES ${here}/../kvorumd.toml DESTINATION share/doc/kvorum COMPONENT daemon EXCLUDE_FROM_ALL)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION share/doc/kvorum
        COMPONENT daemon EXCLUDE_FROM_ALL)
install(FILES ${here}/../systemd/kvorum.sysusers DESTINATION lib/sysusers.d RENAME kvorum.conf
        COMPONENT daemon EXCLUDE_FROM_ALL)
install(DIRECTORY ${here}/../systemd/ DESTINATION lib/systemd/system COMPONENT daemon
        EXCLUDE_FROM_ALL FILES_MATCHING PATTERN "*.service" PATTERN "*.timer" PATTERN "*witness*" EXCLUDE)
install(FILES ${here}/../systemd/kvorum-witness@.service DESTINATION lib/systemd/system
        COMPONENT tool EXCLUDE_FROM_ALL)
install(PROGRAMS ${here}/../backup.sh ${here}/../restore-drill.sh DESTINATION lib/kvorum
        COMPONENT daemon EXCLUDE_FROM_ALL)
install(DIRECTORY ${here}/../prometheus ${here}/../grafana DESTINATION share/kvorum
        COMPONENT daemon EXCLUDE_FROM_ALL)

# What Debian wants to find in every package.
string(TIMESTAMP now "%a, %d %b %Y %H:%M:%S +0000" UTC)
foreach(package "daemon;kvorum" "tool;kvorum-client" "client;kvorum-dev")
  list(POP_FRONT package component)
  set(changelog ${CMAKE_BINARY_DIR}/debian/${package}/changelog)
  configure_file(${here}/changelog.in ${changelog} @ONLY)
  execute_process(COMMAND gzip -9nf ${changelog} COMMAND_ERROR_IS_FATAL ANY)
  install(FILES ${changelog}.gz ${here}/copyright DESTINATION share/doc/${package}
          COMPONENT ${component} EXCLUDE_FROM_ALL)
  install(FILES ${here}/${package}.lintian DESTINATION share/lintian/overrides RENAME ${package}
          COMPONENT ${component} EXCLUDE_FROM_ALL)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${package})
  set(CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_STRICT_PERMISSION ON)
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_COMPONENTS_ALL daemon tool client)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_SET_DESTDIR ON)  # for /etc
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_KVORUM_COMPILER ${CMAKE_CXX_COMPILER})
set(CPACK_PRE_BUILD_SCRIPTS ${here}/finish.cmake)

set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_MAINTAINER "${KVORUM_PACKAGER}")
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)

set(CPACK_COMPONENT_DAEMON_DESCRIPTION
    "replicated metadata controller for brokers and storage systems
A quorum of three or five Kvorum controllers stores cluster membership,
partition leadership and configuration, and streams every change to its
clients over gRPC.
.
Installing this package does not start the service. See
/etc/kvorum/kvorumd.toml for the first steps.")
set(CPACK_DEBIAN_DAEMON_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_DAEMON_PACKAGE_DEPENDS "systemd | systemd-standalone-sysusers | systemd-sysusers")
set(CPACK_DEBIAN_DAEMON_PACKAGE_RECOMMENDS "kvorum-client")
set(CPACK_DEBIAN_DAEMON_PACKAGE_CONTROL_EXTRA
    "${here}/conffiles;${here}/postinst;${here}/prerm;${here}/postrm")

set(CPACK_COMPONENT_TOOL_DESCRIPTION
    "command-line client for Kvorum
kvorumctl reports the health of a Kvorum cluster, reads and changes its
metadata, and watches for changes.")
set(CPACK_DEBIAN_TOOL_PACKAGE_SHLIBDEPS ON)

set(CPACK_COMPONENT_CLIENT_DESCRIPTION
    "C++ client library for Kvorum
This package contains the library, headers and CMake package for building
brokers and tools that use Kvorum, the .proto files for other languages, and
an example broker.")
set(CPACK_DEBIAN_CLIENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_CLIENT_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_CLIENT_PACKAGE_DEPENDS
    "libgrpc++-dev, libprotobuf-dev, protobuf-compiler-grpc, libabsl-dev, libfmt-dev, libssl-dev")

include(CPack)
