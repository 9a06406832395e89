# Java is built by a test, not by a target: nothing but these tests needs it.
set(build ${CMAKE_SOURCE_DIR}/client/java/build.sh ${CMAKE_CURRENT_BINARY_DIR}/maven)
add_test(NAME java_build COMMAND ${build} -Dmaven.compiler.failOnWarning)
add_test(NAME java_client_test
         COMMAND ${build} --file ${CMAKE_CURRENT_SOURCE_DIR}/pom.xml
                 -Dkvorum.version=${PROJECT_VERSION} -Dkvorum.bin=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
add_test(NAME broker_java_test
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/broker_test.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                 ${CMAKE_CURRENT_BINARY_DIR}/maven)
set_tests_properties(java_build PROPERTIES FIXTURES_SETUP java)
set_tests_properties(java_client_test broker_java_test PROPERTIES FIXTURES_REQUIRED java)
set_tests_properties(java_build java_client_test broker_java_test
                     PROPERTIES LABELS integration TIMEOUT 600)
