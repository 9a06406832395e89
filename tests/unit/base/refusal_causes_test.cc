#include "server/base/refusal_causes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "tests/support/source_path.h"

namespace kvorum {
namespace {

TEST(RefusalCausesTest, AMessageKeepsItsFirstCause) {
  const std::string message = WithCause(RefusalCause::kRolledBack, "it is old");
  EXPECT_EQ(message, "it is old [cause: rolled_back]");
  EXPECT_EQ(WithCause(RefusalCause::kOther, "/data: " + message), "/data: " + message);
}

TEST(RefusalCausesTest, TheManualListsEveryCause) {
  std::ifstream manual(SourcePath("docs/operations/troubleshooting.md"));
  std::vector<std::string> listed;
  bool is_in_section = false;
  for (std::string line; std::getline(manual, line);) {
    if (line.starts_with('#')) {
      is_in_section = line == "### Causes of exit code 72";
    } else if (is_in_section && line.starts_with("| `")) {
      listed.push_back(line.substr(3, line.find('`', 3) - 3));
    }
  }
  EXPECT_THAT(listed, ::testing::ElementsAreArray(kRefusalCauseNames));
}

}  // namespace
}  // namespace kvorum
