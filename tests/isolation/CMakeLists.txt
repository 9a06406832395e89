add_test(NAME isolation_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/isolation_test.py
                                     ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(isolation_test PROPERTIES LABELS integration TIMEOUT 1200)
if(NOT KVORUM_SANITIZE)  # the sanitizers need more address space than the cap allows
  add_test(NAME noisy_neighbour_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/noisy_neighbour_test.py
                                             ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(noisy_neighbour_test PROPERTIES LABELS slow TIMEOUT 1200 RUN_SERIAL TRUE)
endif()
