# Holds our codecs, our view of the log and our config rules against Kafka's own classes.
kvorum_binary(kafka_codec_tool SOURCES configs.cc facts.cc history.cc main.cc messages.cc
              DEPS kvorum_commands kvorum_kafka_view absl::strings GTest::gmock)
target_compile_options(kafka_codec_tool PRIVATE ${KVORUM_TEST_OPTIONS})
add_dependencies(tested kafka_codec_tool)

foreach(check Messages Histories Configs Coverage)
  string(TOLOWER ${check} name)
  kvorum_background_test(kafka_codec_${name} kafka
                         ${CMAKE_CURRENT_SOURCE_DIR}/codec_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${check})
endforeach()
