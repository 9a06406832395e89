#include "client/common/text/text_decoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/common/text/message_text.h"
#include "client/common/text/utf8.h"
#include "kvorum/v1/metadata.pb.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;

// Returns `text`, which may contain ASCII and é, in UTF-16 as Notepad's "Unicode" option saves it.
std::string Utf16(std::string_view text, bool is_big_endian, bool has_mark) {
  std::u16string units = has_mark ? u"\ufeff" : u"";
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_accent = text[i] == '\xc3';
    units.push_back(is_accent ? u'\u00e9' : static_cast<char16_t>(text[i]));
    i += is_accent ? 1 : 0;
  }
  std::string bytes;
  for (const char16_t unit : units) {
    const char high = static_cast<char>(unit >> 8);
    const char low = static_cast<char>(unit & 0xff);
    bytes += is_big_endian ? std::string{high, low} : std::string{low, high};
  }
  return bytes;
}

TEST(SavedTextTest, EveryEncodingOfUnicodeIsTheSameText) {
  const std::string text = "caf\xc3\xa9\r\n";
  EXPECT_EQ(DecodeText(text).value, text);
  EXPECT_EQ(DecodeText("\xef\xbb\xbf" + text).value, text);
  for (const bool is_big_endian : {false, true}) {
    for (const bool has_mark : {false, true}) {
      EXPECT_EQ(DecodeText(Utf16(text, is_big_endian, has_mark)).value, text);
    }
  }
  EXPECT_EQ(DecodeText(std::string("\xff\xfe\x3d\xd8\x00\xde", 6)).value, "\xf0\x9f\x98\x80");
  EXPECT_EQ(DecodeText("").value, "");
}

TEST(SavedTextTest, OtherEncodingsAreRefusedByName) {
  EXPECT_THAT(DecodeText("caf\xe9\n").why, HasSubstr("Windows-1252"));
  EXPECT_THAT(DecodeText(std::string("\xff\xfe\0\0a\0\0\0", 8)).why, HasSubstr("UTF-32"));
  EXPECT_THAT(DecodeText(std::string("\xff\xfe\x3d\xd8", 4)).why, HasSubstr("broken UTF-16"));
  EXPECT_THAT(DecodeText("\xff\xfe\x61").why, HasSubstr("broken UTF-16"));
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
