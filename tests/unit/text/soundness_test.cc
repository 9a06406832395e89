// Checks that any user input is either rejected or parsed correctly.

#include "tests/fuzz/soundness.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/fuzz/amounts.h"
#include "tests/fuzz/saved_text.h"

namespace kvorum::fuzz {
namespace {

TEST(TextSoundnessTest, Amounts) {
  std::minstd_rand random;
  for (int i = 0; i < 1000; ++i) {
    const int64_t number = static_cast<int64_t>(random()) << (random() % 32);
    const std::string text = std::to_string(number);
    EXPECT_EQ(ParseWhole(text).value, number);
    EXPECT_EQ(ParseWhole("-" + text).value, -number);
    EXPECT_EQ(ParseBytes(text + " b").value, number);
    EXPECT_EQ(ParseMillis(text + "ms", /*may_lack_unit=*/false).value, number);
  }
  for (const char* good : {"1h30m", "-1_000", "0.5 GiB", "\"9s\"", "[\"a:1\", 'b:2',]", "True"}) {
    EXPECT_EQ(FirstFault(AmountsFault, good), "") << good;
  }
}

TEST(TextSoundnessTest, AmountsAtTheEndOfTheirRange) {
  EXPECT_EQ(ParseMillis("9223372036854775.807s", /*may_lack_unit=*/true).value, std::nullopt);
  EXPECT_EQ(ParseMillis("9223372036854775.8s", /*may_lack_unit=*/true).value, INT64_MAX - 7);
  EXPECT_EQ(ParseMillis("9223372036854775.9s", /*may_lack_unit=*/true).value, std::nullopt);
  EXPECT_EQ(ParseMillis("9223372036854775807ms1ms", /*may_lack_unit=*/true).value, std::nullopt);
}

TEST(TextSoundnessTest, SavedFiles) {
  const std::string utf16(
      "\xff\xfe"
      "a\0\r\0\n\0"
      "=\xd8\0\xde",
      12);
  for (const std::string& good : {std::string("caf\xc3\xa9\r\n\xf0\x9f\x98\x80\r"),
                                  "\xef\xbb\xbf" + std::string("a\n"), utf16}) {
    EXPECT_EQ(FirstFault(SavedTextFault, good), "");
  }
}

}  // namespace
}  // namespace kvorum::fuzz
