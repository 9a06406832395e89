#include "client/cli/output.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <string>

#include "client/cli/json.h"
#include "kvorum/v1/session.pb.h"
#include "tests/support/source_path.h"

namespace kvorum::client::cli {
namespace {

using ::testing::HasSubstr;

std::string SourceFile(const std::string& path) {
  std::ifstream file(SourcePath(path));
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(JsonTest, AFailedConversionIsAnError) {
  v1::SessionInfo session;
  session.mutable_ttl()->set_seconds(INT64_MAX);
  EXPECT_THROW(ToJson(session, /*on_one_line=*/true), JsonConversionError);
  EXPECT_THROW(JsonOf(session), JsonConversionError);
}

TEST(JsonTest, ALineIsAsciiWhateverItsStringsHold) {
  EXPECT_EQ(JsonLine({{"text", "a,\n\x7f\xff"}, {"list", {1, 2}}}),
            R"({"text": "a,\n\u007f\ufffd", "list": [1, 2]})"
            "\n");
}

TEST(StateNamesTest, ADiskStateHasOneNameInTheCliTheWebUiAndTheGlossary) {
  const std::string web_ui = SourceFile("server/admin/files/controllers.js");
  const std::string glossary = SourceFile("docs/concepts/glossary.md");
  for (int number = 1; number <= v1::DiskState_MAX; ++number) {
    const auto state = static_cast<v1::DiskState>(number);
    const std::string name = DiskStateText(state);
    EXPECT_THAT(web_ui, HasSubstr(v1::DiskState_Name(state) + ": '" + name + "'"));
    EXPECT_THAT(glossary, HasSubstr("| `" + name + "` |"));
  }
}

}  // namespace
}  // namespace kvorum::client::cli
