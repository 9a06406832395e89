# The simulator and some unit tests only compute, and are many times slower without optimization. With
# KVORUM_OPTIMIZE_CORE, an unoptimized build compiles them with -O1, and also the libraries in which they spend their time.
if(KVORUM_OPTIMIZE_CORE)
  kvorum_precompile(kvorum_optimized_precompiled)
endif()

# kvorum_optimize(targets...)
function(kvorum_optimize)
  if(NOT KVORUM_OPTIMIZE_CORE)
    return()
  endif()
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE -O1)
    # A precompiled header only fits code with the same optimization.
    get_target_property(precompiled ${target} PRECOMPILE_HEADERS_REUSE_FROM)
    if(precompiled)
      set_target_properties(${target} PROPERTIES PRECOMPILE_HEADERS_REUSE_FROM kvorum_optimized_precompiled)
    endif()
  endforeach()
endfunction()

if(TARGET kvorum_optimized_precompiled)
  kvorum_optimize(kvorum_optimized_precompiled)
endif()
kvorum_optimize(kvorum_protos kvorum_base kvorum_storage_types kvorum_storage_memory kvorum_raft kvorum_metadata
                kvorum_commands kvorum_balance kvorum_leader kvorum_shards kvorum_controller kvorum_publish kvorum_node
                kvorum_kafka_view kvorum_kafka_front kvorum_etcd_front)
