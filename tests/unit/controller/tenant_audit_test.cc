#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/controller/tenant_duty_fixture.h"

namespace kvorum::controller {
namespace {

using TenantAuditTest = TenantDutyFixture;

TEST_F(TenantAuditTest, ChangesThroughTheAuthServiceAreLoggedAndKeysAreNot) {
  std::vector<std::string> lines;
  controller().SetAuditObserver([&lines](const std::string& line) { lines.push_back(line); },
                                [](const std::string& /*violation*/) {});
  ASSERT_EQ(Write(PutOf("key", 1)), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Write(AuthOf(Auth::KIND_DISABLE, "")), v1::TENANT_ERROR_NONE);
  EXPECT_THAT(lines,
              testing::ElementsAre(testing::ContainsRegex("User:app.*disable authentication")));
}

}  // namespace
}  // namespace kvorum::controller
