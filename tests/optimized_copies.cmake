# The simulator and some unit tests only compute, and are many times slower without optimization. An unoptimized build
# can therefore link them with optimized copies of the libraries in which they spend their time.
if(KVORUM_OPTIMIZED_COPIES)
  kvorum_precompile(kvorum_optimized_precompiled)
endif()
if(TARGET kvorum_optimized_precompiled)
  target_compile_options(kvorum_optimized_precompiled PRIVATE -O1)
endif()

function(kvorum_compile_optimized target)
  target_compile_options(${target} PRIVATE -O1)
  if(TARGET kvorum_optimized_precompiled)
    set_target_properties(${target} PROPERTIES PRECOMPILE_HEADERS_REUSE_FROM kvorum_optimized_precompiled)
  endif()
endfunction()

function(kvorum_add_optimized_copy library)
  set(copy ${library}_optimized)
  get_target_property(sources ${library} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  add_library(${copy} OBJECT EXCLUDE_FROM_ALL ${sources})
  target_link_libraries(${copy} PRIVATE ${library} $<TARGET_NAME_IF_EXISTS:kvorum_optimized_precompiled>)
  target_include_directories(${copy} PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(${copy} PRIVATE -w)  # the original reports the warnings
  set_target_properties(${copy} PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
  foreach(property UNITY_BUILD_BATCH_SIZE UNITY_BUILD_UNIQUE_ID UNITY_BUILD_CODE_BEFORE_INCLUDE)
    get_property(value TARGET ${library} PROPERTY ${property})
    set_property(TARGET ${copy} PROPERTY ${property} ${value})
  endforeach()
  kvorum_compile_optimized(${copy})
endfunction()

# kvorum_optimize(program [libraries...]): optimizes the program, the controller and the named libraries in it. The
# linker takes the copies' objects, and then needs nothing from the original archives.
function(kvorum_optimize program)
  if(NOT KVORUM_OPTIMIZED_COPIES)
    return()
  endif()
  kvorum_compile_optimized(${program})
  # Otherwise lld can take a member of std::string from an original archive, and then finds its other symbols twice.
  target_link_options(${program} PRIVATE -lstdc++)
  foreach(library kvorum_protos kvorum_base kvorum_metadata kvorum_controller ${ARGN})
    if(NOT TARGET ${library}_optimized)
      kvorum_add_optimized_copy(${library})
    endif()
    target_sources(${program} PRIVATE $<TARGET_OBJECTS:${library}_optimized>)
  endforeach()
endfunction()
