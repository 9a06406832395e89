# Parses the libraries' headers and the generated messages once for a group of targets. Add a header of Kvorum only
# if nearly the whole group includes it, because a change to it rebuilds the group.
set(KVORUM_SHARED_HEADERS
    algorithm array atomic charconv chrono condition_variable deque filesystem fstream functional future iomanip map
    memory mutex optional random set span sstream string thread tuple variant vector
    fmt/format.h fmt/ranges.h absl/container/btree_map.h absl/status/statusor.h absl/strings/escaping.h
    absl/strings/str_split.h grpcpp/grpcpp.h deploy/cmake/common_templates.h)
file(GLOB schemas RELATIVE ${PROJECT_SOURCE_DIR}/protos ${PROJECT_SOURCE_DIR}/protos/kvorum/v1/*.proto)
list(TRANSFORM schemas REPLACE "proto$" "pb.h")
list(APPEND KVORUM_SHARED_HEADERS ${schemas})

# Removes a precompiled header if system headers were installed after it was built, because Clang would reject it.
# Ninja misses an upgrade, since packaged files keep their old modification times. Their change times reveal it.
function(kvorum_remove_if_stale precompiled)
  if(EXISTS "${precompiled}")
    execute_process(COMMAND find ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES} -cnewer "${precompiled}" -print -quit
                    OUTPUT_VARIABLE changed)
    if(changed)
      file(REMOVE "${precompiled}")
    endif()
  endif()
endfunction()

# kvorum_precompile(name HEADERS ... DEPS ...): precompiles the shared headers and HEADERS, for the targets that
# the calling folder and its subfolders define afterwards.
function(kvorum_precompile name)
  if(NOT KVORUM_PRECOMPILE OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    return()
  endif()
  cmake_parse_arguments(ARG "" "" "HEADERS;DEPS" ${ARGN})
  add_compile_options(-pthread -fPIC)  # these must be the same for the header and all its users
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "")
  add_library(${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  target_link_libraries(${name} PUBLIC kvorum_protos fmt::fmt absl::statusor ${ARG_DEPS})
  target_link_libraries(${name} PRIVATE kvorum_flags)
  list(PREPEND ARG_HEADERS ${KVORUM_SHARED_HEADERS})
  list(TRANSFORM ARG_HEADERS REPLACE ".+" "<\\0>")
  target_precompile_headers(${name} PRIVATE ${ARG_HEADERS})
  kvorum_remove_if_stale("${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${name}.dir/cmake_pch.hxx.pch")
  set(KVORUM_PRECOMPILED ${name} PARENT_SCOPE)
endfunction()

function(kvorum_use_precompiled target)
  if(KVORUM_PRECOMPILED)
    target_precompile_headers(${target} REUSE_FROM ${KVORUM_PRECOMPILED})
    target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:${KVORUM_PRECOMPILED}>)
  endif()
endfunction()
