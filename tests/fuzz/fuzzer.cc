// The libFuzzer entry points. The environment variable KVORUM_PARSER selects the parser.

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "server/base/check.h"
#include "server/base/log.h"
#include "tests/fuzz/parsers.h"

namespace kvorum::fuzz {
namespace {

const Parser& ChosenParser() {
  // A failed check must abort, because libFuzzer reports an abort as a finding.
  SetCheckFailureHook([](const std::string&) { std::abort(); });
  SetLogLevel(LogLevel::kError);
  const char* name = std::getenv("KVORUM_PARSER");
  const std::span<const Parser> parsers = Parsers();
  const auto parser = std::find_if(parsers.begin(), parsers.end(), [name](const Parser& known) {
    return name != nullptr && known.name == name;
  });
  if (parser == parsers.end()) {
    std::fputs("KVORUM_PARSER must be one of", stderr);
    for (const Parser& known : parsers) {
      std::fprintf(stderr, " %s", std::string(known.name).c_str());
    }
    std::fputs("\n", stderr);
    std::_Exit(EXIT_FAILURE);
  }
  return *parser;
}

}  // namespace
}  // namespace kvorum::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const kvorum::fuzz::Parser& parser = kvorum::fuzz::ChosenParser();
  const std::string fault = parser.find_fault({reinterpret_cast<const char*>(data), size});
  if (!fault.empty()) {
    std::fprintf(stderr, "%s\n", fault.c_str());
    std::abort();
  }
  return 0;
}
