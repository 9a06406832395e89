# One set of checks per released commit: README.md.
set(bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set(api ${CMAKE_CURRENT_BINARY_DIR}/api.pb)
file(GLOB_RECURSE protos CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/protos
     ${CMAKE_SOURCE_DIR}/protos/kvorum/*.proto)
list(TRANSFORM protos PREPEND ${CMAKE_SOURCE_DIR}/protos/ OUTPUT_VARIABLE proto_files)
add_custom_command(OUTPUT ${api} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/protos DEPENDS ${proto_files}
                   COMMAND protobuf::protoc -I. --include_imports -o ${api} ${protos})
add_custom_target(released_api ALL DEPENDS ${api})
add_dependencies(tested released_api)

file(GLOB releases CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/api.pb)
foreach(path ${releases})
  cmake_path(GET path PARENT_PATH release)
  cmake_path(GET release FILENAME commit)
  add_test(NAME released_api_${commit}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/api_kept.py ${path} ${api})
  add_test(NAME released_flags_${commit}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/flags_kept.py ${bin}
                   ${release}/flags.txt)
  add_test(NAME released_data_${commit}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/data_kept.py ${bin} ${release})
  add_test(NAME released_backup_${commit}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/backup_kept.py ${bin} ${release})
  set_tests_properties(released_api_${commit} released_flags_${commit} released_data_${commit}
                       released_backup_${commit}
                       PROPERTIES LABELS integration TIMEOUT 600)
  file(GLOB variants RELATIVE ${release} ${release}/kafka ${release}/drop-in)
  foreach(variant ${variants})
    foreach(check data backup)
      add_test(NAME released_${variant}_${check}_${commit}
               COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${check}_kept.py ${bin} ${release}/${variant})
      set_tests_properties(released_${variant}_${check}_${commit} PROPERTIES LABELS integration TIMEOUT 600)
    endforeach()
  endforeach()
  if(EXISTS ${release}/tenants.json)
    add_test(NAME released_tenants_${commit} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tenants_kept.py ${bin} ${release})
    set_tests_properties(released_tenants_${commit} PROPERTIES LABELS integration TIMEOUT 600)
  endif()
  if(EXISTS ${release}/headers.txt)
    add_test(NAME released_lists_${commit}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lists_kept.py ${PROJECT_BINARY_DIR} ${release})
    set_tests_properties(released_lists_${commit} PROPERTIES LABELS integration TIMEOUT 600)
  endif()
  # Consumer.java is run by tests/java, which builds the Java client.
  if(EXISTS ${release}/consumer.py)
    add_test(NAME released_python_${commit}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/consumer_kept.py ${bin} ${release}
                     python3 ${release}/consumer.py)
    set_tests_properties(released_python_${commit} PROPERTIES LABELS integration TIMEOUT 600
                         ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/client/python)
  endif()
  if(EXISTS ${release}/consumer.go)
    add_test(NAME released_go_${commit}
             COMMAND ${PROJECT_SOURCE_DIR}/tests/go/with_go.sh ${CMAKE_CURRENT_SOURCE_DIR}/consumer_kept.py
                     ${bin} ${release} go run -race ${release}/consumer.go)
    # With -race, Go reuses the packages that the fixture has compiled.
    set_tests_properties(released_go_${commit} PROPERTIES FIXTURES_REQUIRED go LABELS integration TIMEOUT 600
                         SKIP_RETURN_CODE 77)
  endif()
endforeach()
