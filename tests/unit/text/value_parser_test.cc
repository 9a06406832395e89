#include "client/common/text/value_parser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <utility>

#include "client/flags/number_options.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(SpellingTest, EnvFilesLeaveQuotesAndLineEnds) {
  for (const char* text : {"/x", "\"/x\"", "'/x'", "/x\r", " \"/x\"\r\n", "\xc2\xa0/x\xc2\xa0"}) {
    EXPECT_EQ(Unquote(text), "/x") << text;
    EXPECT_FALSE(HasOpenQuote(text)) << text;
  }
  for (const char* text : {"\"/x", "/x\"", "'/x\"", "\xe2\x80\x9c/x\xe2\x80\x9d", "\"a\",\"b\""}) {
    EXPECT_TRUE(HasOpenQuote(text)) << text;
  }
  EXPECT_EQ(Unquote("/it's/here"), "/it's/here");
}

TEST(SpellingTest, ListsHaveSpacesCommasAtTheEndAndBrackets) {
  for (const char* text : {"a:1,b:2", "a:1, b:2", " a:1 ,b:2,", "[\"a:1\", \"b:2\"]", "[a:1, b:2,]",
                           "\"a:1\",'b:2'", "\"a:1,b:2\"\r"}) {
    EXPECT_THAT(SplitList(text), ElementsAre("a:1", "b:2")) << text;
  }
  EXPECT_THAT(SplitList("[::1]:1,[::2]"), ElementsAre("[::1]:1", "[::2]"));
  EXPECT_THAT(SplitList("[::1]"), ElementsAre("[::1]"));
  EXPECT_THAT(SplitList("[[::1]:1, [::2]:2]"), ElementsAre("[::1]:1", "[::2]:2"));
  for (const char* text : {"", " ", ",", "[]", "[ ]"}) {
    EXPECT_TRUE(SplitList(text).empty()) << text;
  }
}

TEST(SpellingTest, SwitchesHaveManyWords) {
  for (const char* text : {"true", "True", "TRUE", "1", "yes", "On", "\"true\"", "true\r"}) {
    EXPECT_EQ(ParseSwitch(text), true) << text;
  }
  for (const char* text : {"false", "False", "0", "no", "OFF"}) {
    EXPECT_EQ(ParseSwitch(text), false) << text;
  }
  for (const char* text : {"", "perhaps", "2", "truefalse"}) {
    EXPECT_EQ(ParseSwitch(text), std::nullopt) << text;
  }
}

TEST(SpellingTest, NumbersAreDecimal) {
  for (const auto& [text, value] :
       std::vector<std::pair<std::string, int64_t>>{{"10", 10},
                                                    {"010", 10},
                                                    {"0", 0},
                                                    {"-5", -5},
                                                    {"67_108_864", 67'108'864},
                                                    {" 8\r", 8}}) {
    EXPECT_EQ(ParseWhole(text).value, value) << text;
  }
  for (const char* text : {"", "-", "0x10", "1e3", "_1", "1_", "1__0", "1,000", "1.000", "1 000",
                           "99999999999999999999"}) {
    EXPECT_EQ(ParseWhole(text).value, std::nullopt) << text;
  }
  EXPECT_THAT(ParseWhole("1,000").why, HasSubstr("group digits"));
}

TEST(SpellingTest, TimesHaveUnits) {
  for (const auto& [text, value] :
       std::vector<std::pair<std::string, int64_t>>{{"9000", 9000},
                                                    {"9s", 9000},
                                                    {"9 S", 9000},
                                                    {"0.5s", 500},
                                                    {"2min", 120'000},
                                                    {"1h30m", 5'400'000},
                                                    {"7d", 604'800'000},
                                                    {"250ms", 250}}) {
    EXPECT_EQ(ParseMillis(text, /*may_lack_unit=*/true).value, value) << text;
  }
  for (const char* text : {"", "s", "1.5", "0.0001s", "1.500s", "0,5s", "1m30", "5 10", "9x", "-1s",
                           "9999999999999999999ms", "200000000000d"}) {
    EXPECT_EQ(ParseMillis(text, /*may_lack_unit=*/true).value, std::nullopt) << text;
  }
  EXPECT_EQ(ParseMillis("9000", /*may_lack_unit=*/false).value, std::nullopt);
  EXPECT_THAT(ParseMillis("5M", /*may_lack_unit=*/true).why, HasSubstr("minutes or months"));
}

TEST(SpellingTest, SizesHaveUnitsOfOneReading) {
  for (const auto& [text, value] :
       std::vector<std::pair<std::string, int64_t>>{{"4096", 4096},
                                                    {"20MiB", 20 << 20},
                                                    {"20 mib", 20 << 20},
                                                    {"1.25KiB", 1280},
                                                    {"1Gi", 1 << 30},
                                                    {"5B", 5}}) {
    EXPECT_EQ(ParseBytes(text).value, value) << text;
  }
  for (const char* text : {"20MB", "20M", "20k", "20 Gb"}) {
    EXPECT_EQ(ParseBytes(text).value, std::nullopt) << text;
    EXPECT_THAT(ParseBytes(text).why, HasSubstr("1000 or in 1024")) << text;
  }
}

TEST(NumberOptionsTest, LeadingZerosAreNotOctal) {
  CLI::App app;
  int one = 0;
  std::vector<int32_t> many;
  std::optional<int64_t> perhaps;
  CLI::App* command = app.add_subcommand("do");
  command->add_option("ID", one)->check(CLI::NonNegativeNumber);
  command->add_option_group("g")->add_option("--many", many)->delimiter(',');
  command->add_option("--perhaps", perhaps);
  ReadNumbersAsWritten(app);
  app.parse("do 010 --many 08,011 --perhaps 0017");
  EXPECT_EQ(one, 10);
  EXPECT_THAT(many, ElementsAre(8, 11));
  EXPECT_EQ(perhaps, 17);
}

}  // namespace
}  // namespace kvorum
