# Java is built by a test, not by a target: nothing but these tests needs it.
set(build ${CMAKE_SOURCE_DIR}/client/java/build.sh ${CMAKE_CURRENT_BINARY_DIR}/maven)
add_test(NAME java_build COMMAND ${build} -Dmaven.compiler.failOnWarning)
# Maven runs quietly, so Surefire's log level is raised to show the number of skipped tests.
add_test(NAME java_client_test
         COMMAND ${build} --file ${CMAKE_CURRENT_SOURCE_DIR}/pom.xml
                 -Dorg.slf4j.simpleLogger.log.org.apache.maven.plugin.surefire=warn
                 -Dkvorum.version=${PROJECT_VERSION} -Dkvorum.bin=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
add_test(NAME broker_java_test
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/broker_test.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                 ${CMAKE_CURRENT_BINARY_DIR}/maven)
set_tests_properties(java_build PROPERTIES FIXTURES_SETUP java)
set_tests_properties(java_client_test broker_java_test PROPERTIES FIXTURES_REQUIRED java)
set_tests_properties(java_build java_client_test broker_java_test
                     PROPERTIES LABELS integration TIMEOUT 1200)

add_test(NAME java_consumer_test
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/consumer_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                 ${CMAKE_CURRENT_BINARY_DIR}/maven)
set_tests_properties(java_consumer_test PROPERTIES FIXTURES_REQUIRED java LABELS slow TIMEOUT 1200)
# Both download into one Maven repository.
set_tests_properties(java_client_test java_consumer_test PROPERTIES RESOURCE_LOCK maven_repository)

add_test(NAME pulsar_test
         COMMAND ${PROJECT_SOURCE_DIR}/tests/pulsar/pulsar_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                 ${CMAKE_CURRENT_BINARY_DIR}/pulsar)
set_tests_properties(pulsar_test PROPERTIES LABELS slow TIMEOUT 5400 SKIP_RETURN_CODE 77 PROCESSORS 2)

file(GLOB consumers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/released/*/Consumer.java)
foreach(consumer ${consumers})
  cmake_path(GET consumer PARENT_PATH release)
  cmake_path(GET release FILENAME commit)
  add_test(NAME released_java_${commit}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/released_test.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                   ${CMAKE_CURRENT_BINARY_DIR}/maven ${release})
  set_tests_properties(released_java_${commit}
                       PROPERTIES FIXTURES_REQUIRED java LABELS integration TIMEOUT 600)
endforeach()
kvorum_long_tests(java_build java_client_test)
