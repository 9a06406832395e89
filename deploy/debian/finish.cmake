# Run by CPack on what it has installed, before it makes packages of that.
# The component `client` has all that a developer needs; here kvorumctl is a package of its own.
set(root ${CPACK_TEMPORARY_DIRECTORY})
file(REMOVE ${root}/client/usr/bin/kvorumctl)
file(GLOB archives ${root}/client/usr/lib/*.a)
if(archives)
  execute_process(COMMAND strip --strip-debug ${archives} COMMAND_ERROR_IS_FATAL ANY)
endif()

# Debian's runtime libraries of GCC are older than the compiler's, so each program gets a private copy.
foreach(package "daemon;kvorum;kvorumd" "tool;kvorum-client;kvorumctl" "client;kvorum-dev;demo_broker")
  list(POP_FRONT package component folder program)
  set(usr ${root}/${component}/usr)
  file(MAKE_DIRECTORY ${usr}/lib/${folder})
  foreach(library libstdc++.so.6 libgcc_s.so.1)
    execute_process(COMMAND ${CPACK_KVORUM_COMPILER} -print-file-name=${library} OUTPUT_VARIABLE source
                    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    set(copy ${usr}/lib/${folder}/${library})
    execute_process(COMMAND strip --strip-unneeded -o ${copy} ${source} COMMAND_ERROR_IS_FATAL ANY)
    execute_process(COMMAND patchelf --remove-rpath ${copy} COMMAND_ERROR_IS_FATAL ANY)
    file(CHMOD ${copy} PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  endforeach()
  execute_process(COMMAND patchelf --set-rpath "$ORIGIN/../lib/${folder}" ${usr}/bin/${program}
                  COMMAND_ERROR_IS_FATAL ANY)
endforeach()
