# bin/kafka_bench runs the script on the programs beside it, which must be optimized.
file(GENERATE OUTPUT ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/kafka_bench
     CONTENT "#!/bin/sh\nexec '${CMAKE_CURRENT_SOURCE_DIR}/kafka_bench.py' \"$(dirname \"$0\")\" \"$@\"\n"
     FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE
     CONDITION $<NOT:$<CONFIG:Debug>>)

add_test(NAME kafka_bench_report_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/report_test.py)
set_tests_properties(kafka_bench_report_test PROPERTIES LABELS unit)
