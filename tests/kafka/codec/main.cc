#include <iostream>
#include <string>

#include "gtest/gtest.h"
#include "tests/kafka/codec/tool.h"

int main(int argc, char** argv) {
  const std::string command = argc > 1 ? argv[1] : "";
  if (command == "codecs") {
    kvorum::kafka::ListCodecs(std::cout);
  } else if (command == "recode") {
    kvorum::kafka::RecodeMessages(std::cin, std::cout);
  } else if (command == "history" && argc == 4) {
    kvorum::kafka::PrintHistory(std::stoull(argv[2]), std::stoi(argv[3]), std::cout);
  } else if (command == "keys") {
    kvorum::kafka::ListConfigKeys(std::cout);
  } else if (command == "configs") {
    kvorum::kafka::TryConfigs(std::cin, std::cout);
  } else {
    std::cerr << "usage: kafka_codec_tool codecs | recode | history SEED LEVEL | keys | configs\n";
    return 2;
  }
  // The helpers of the unit tests report through GoogleTest.
  return testing::Test::HasFailure() ? 1 : 0;
}
