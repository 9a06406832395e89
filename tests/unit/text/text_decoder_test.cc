#include "client/common/text/text_decoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/common/text/message_text.h"
#include "client/common/text/utf8.h"
#include "kvorum/v1/metadata.pb.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;

TEST(SavedTextTest, ALeadingMarkIsSkipped) {
  const std::string text = "caf\xc3\xa9\r\n";
  EXPECT_EQ(DecodeText(text).value, text);
  EXPECT_EQ(DecodeText("\xef\xbb\xbf" + text).value, text);
  EXPECT_EQ(DecodeText("").value, "");
}

TEST(SavedTextTest, OtherEncodingsAreRefused) {
  for (const std::string& bytes : {std::string("caf\xe9\n"), std::string("\xff\xfeh\0i\0", 6),
                                   std::string("h\0i\0", 4), std::string("\0h\0i", 4)}) {
    EXPECT_THAT(DecodeText(bytes).why, HasSubstr("save it as UTF-8"));
  }
}

TEST(SavedTextTest, LinesEndAsOnAnySystem) {
  for (const char* text : {"a\nb", "a\r\nb", "a\rb", "a"}) {
    EXPECT_EQ(FirstLine(text), "a");
  }
  EXPECT_EQ(WithUnixLineEnds("a\r\nb\rc\n\r\n"), "a\nb\nc\n\n");
}

TEST(Utf8Test, TextIsNeverCutInsideACharacter) {
  const std::string text = "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80";
  for (size_t size = 0; size <= text.size(); ++size) {
    EXPECT_TRUE(IsUtf8(CutText(text, size))) << size;
  }
  EXPECT_EQ(CutText(text, 5), "a\xc3\xa9");
  EXPECT_EQ(CutText(text, 100), text);
  EXPECT_EQ(ValidText("a\xc3(\xe2\x82"), "a?(??");
}

TEST(Utf8Test, OverlongFormsAndSurrogatesAreNone) {
  for (const char* bad : {"\xc0\x80", "\xe0\x80\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\x80"}) {
    EXPECT_FALSE(IsUtf8(bad));
  }
}

TEST(Utf8Test, ExactlyTheUnicodeScalarValuesAreCharacters) {
  size_t count = 0;
  for (uint32_t bits = 0; bits < 1U << 21; ++bits) {
    const auto tail = [bits](int shift) {
      return static_cast<char>(0x80 | (bits >> shift & 0x3f));
    };
    const std::string four = {static_cast<char>(0xf0 | bits >> 18), tail(12), tail(6), tail(0)};
    const std::string three = {static_cast<char>(0xe0 | bits >> 12), tail(6), tail(0)};
    const std::string two = {static_cast<char>(0xc0 | bits >> 6), tail(0)};
    count += CharacterBytes(four) == 4 ? 1 : 0;
    count += bits < 1U << 16 && CharacterBytes(three) == 3 ? 1 : 0;
    count += bits < 1U << 11 && CharacterBytes(two) == 2 ? 1 : 0;
  }
  EXPECT_EQ(count, size_t{0x110000 - 0x800 - 0x80});  // without surrogates and ASCII
  EXPECT_EQ(CharacterBytes("\xe2\x82"), 0U);
  EXPECT_EQ(CharacterBytes("\xff"), 0U);
}

TEST(MessageTextTest, TheFieldIsNamedAlsoAfterAFailedParse) {
  v1::CommitRequest request;
  request.add_operations()->mutable_put_entry()->set_key("a");
  request.add_operations()->mutable_put_entry()->set_value("\xff");  // bytes may be anything
  EXPECT_EQ(FindBadText(request), "");
  request.mutable_operations(1)->mutable_put_entry()->set_key("\xff");
  EXPECT_EQ(FindBadText(request), "operations.put_entry.key");
  v1::CommitRequest parsed;
  EXPECT_FALSE(parsed.ParseFromString(request.SerializeAsString()));
  EXPECT_EQ(FindBadText(parsed), "operations.put_entry.key");
}

}  // namespace
}  // namespace kvorum
