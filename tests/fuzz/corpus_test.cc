// The inputs of the fuzzer's corpus, without a fuzzer: what was found once stays mended.

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "tests/fuzz/parsers.h"
#include "tests/support/source_path.h"

namespace kvorum::fuzz {
namespace {

std::filesystem::path CorpusOf(std::string_view parser) {
  return std::filesystem::path(SourcePath("tests/fuzz/corpus")) / parser;
}

class CorpusTest : public ::testing::TestWithParam<Parser> {};

TEST_P(CorpusTest, IsTakenSoundly) {
  int count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(CorpusOf(GetParam().name))) {
    std::ifstream file(entry.path(), std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(file), {});
    EXPECT_EQ(GetParam().find_fault(bytes), "") << entry.path();
    ++count;
  }
  EXPECT_GT(count, 0) << "examples help the fuzzer more than time";
}

INSTANTIATE_TEST_SUITE_P(AllParsers, CorpusTest,
                         ::testing::ValuesIn(Parsers().begin(), Parsers().end()),
                         [](const auto& parser) { return std::string(parser.param.name); });

}  // namespace
}  // namespace kvorum::fuzz
