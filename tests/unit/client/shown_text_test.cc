#include "client/shown_text.h"

#include <gtest/gtest.h>

#include "client/common/text/utf8.h"
#include "client/record_text.h"

namespace kvorum::client {
namespace {

TEST(TextTest, ShowsTextOfEveryScriptAsItIs) {
  for (const char* text :
       {"plain", "Grüße", "世界", "é", "שלום", "नमस्ते", "👨‍👩‍👧", "a\"b\\c"}) {
    EXPECT_EQ(PlainText(text), text);
  }
  EXPECT_EQ(QuotedText("say \"ü\" \\"), R"("say \"ü\" \\")");
}

TEST(TextTest, ShowsWhatATerminalWouldObeyAsBytes) {
  EXPECT_EQ(PlainText("a\nb\r\t"), R"(a\x0ab\x0d\x09)");
  EXPECT_EQ(PlainText("\x1b[2K\x7f"), R"(\x1b[2K\x7f)");
  EXPECT_EQ(PlainText("\xc2\x9b[2K"), R"(\xc2\x9b[2K)") << "the same order in one character";
  EXPECT_EQ(PlainText("\xe2\x80\xae"), R"(\xe2\x80\xae)") << "right to left from here";
  EXPECT_EQ(PlainText("\xe2\x80\xa8"), R"(\xe2\x80\xa8)") << "line separator";
}

TEST(TextTest, ShowsBytesThatAreNoTextAsBytes) {
  EXPECT_EQ(PlainText("\xff\xc3"), R"(\xff\xc3)");
  EXPECT_EQ(PlainText("\xc0\xaf"), R"(\xc0\xaf)") << "too long for what it means";
  EXPECT_EQ(PlainText("\xed\xa0\x80"), R"(\xed\xa0\x80)") << "half a character";
  EXPECT_EQ(PlainText("\xe4\xb8"), R"(\xe4\xb8)") << "cut";
}

TEST(TextTest, CutsBetweenCharactersOnly) {
  EXPECT_EQ(CutText("abc", 3), "abc");
  EXPECT_EQ(CutText("abcd", 3), "abc");
  EXPECT_EQ(CutText("aüü", 4), "aü");
  const std::string long_text = std::string(63, 'a') + "ü!";
  EXPECT_EQ(ValueText(long_text), '"' + std::string(63, 'a') + "\"…(66 bytes)");
}

TEST(TextTest, WritesJsonStringsThatAreJson) {
  EXPECT_EQ(JsonString("a\"b\\\n\x7fü"), R"("a\u0022b\u005c\u000a\u007fü")");
  EXPECT_EQ(JsonString("\xff"), R"("\ufffd")");
}

TEST(TextTest, FormatsTextsOfOthersOnOneLine) {
  const std::string name = "a\nb";
  EXPECT_EQ(Format("{} has {:>3}\n", name, 7), "a\\x0ab has   7\n");
}

TEST(TextTest, ShowsARecordWithoutAWordingByItsFieldsAndNoKeys) {
  v1::ClientQuotaRecord quota;
  quota.add_entity()->set_name("a\nb");
  quota.add_entity()->set_type(v1::QUOTA_ENTITY_TYPE_IP);
  quota.set_value(1.5);
  EXPECT_EQ(FieldsText(quota), R"(entity={name="a\x0ab"},{type=QUOTA_ENTITY_TYPE_IP} value=1.5)");
  v1::UserScramCredentialRecord credential;
  credential.set_stored_key("secret");
  EXPECT_EQ(FieldsText(credential), "stored_key=(6 bytes)");
}

TEST(TextTest, NamesARecordAsTheSchemaDoes) {
  v1::MetadataRecord record;
  EXPECT_EQ(RecordText(record), "unknown");
  record.mutable_no_op();
  EXPECT_EQ(RecordText(record), "no-op");
  record.mutable_remove_access_control_entry();
  EXPECT_EQ(RecordKind(record), "remove-access-control-entry");
}

}  // namespace
}  // namespace kvorum::client
