#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <string>
#include <vector>

#include "server/observability/denial_log.h"
#include "tests/support/access.h"
#include "tests/unit/observability/page_of.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class RefusalLogTest : public ::testing::Test {
 protected:
  void Refuse(const std::string& resource, const CallerPtr& caller = UserCaller("alice")) {
    log_.OnRefused({.caller = *caller,
                    .method = method,
                    .operation = "WRITE",
                    .resource = resource,
                    .is_permitted = is_permitted});
  }

  std::string method = "EntryService/Put";
  bool is_permitted = false;
  TimePoint now{std::chrono::seconds(100)};
  std::vector<std::string> lines;
  Metrics metrics;

 private:
  DenialLog log_{metrics, [this] { return now; },
                 [this](const std::string& line) { lines.push_back(line); }};
};

TEST_F(RefusalLogTest, TellsTheSameOnceAMinuteAndThenHowOftenItWas) {
  const std::string line =
      "refused principal=\"User:alice\" method=EntryService/Put operation=WRITE "
      "resource=\"entry:/a\" address=\"10.0.0.1\"";
  for (int i = 0; i < 5; ++i) {
    Refuse("entry:/a");
  }
  EXPECT_THAT(lines, ElementsAre(line));
  Refuse("entry:/b");
  EXPECT_EQ(lines.size(), 2u);
  now += std::chrono::minutes(1);
  Refuse("entry:/a");
  EXPECT_EQ(lines.back(), line + " times=5");
  EXPECT_THAT(PageOf(metrics),
              HasSubstr("kvorum_authorization_refused_total{method=\"EntryService/Put\"} 7\n"));
}

TEST_F(RefusalLogTest, SaysWhatWouldBeRefused) {
  is_permitted = true;
  Refuse("entry:/a");
  EXPECT_THAT(lines, ElementsAre(::testing::StartsWith("would refuse principal=")));
}

TEST_F(RefusalLogTest, NamesForgeNoLine) {
  Refuse("entry:/\n2026 INFO audit \"x\\");
  EXPECT_THAT(lines, ElementsAre(HasSubstr(R"(resource="entry:/\n2026 INFO audit \"x\\" )")));
}

TEST_F(RefusalLogTest, WhoAsksForMuchFillsNeitherLogNorMemory) {
  for (int i = 0; i < 5'000; ++i) {
    Refuse("entry:/" + std::to_string(i));
  }
  EXPECT_EQ(lines.size(), 101u);
  now += std::chrono::minutes(1);
  Refuse("entry:/later");
  EXPECT_THAT(lines.back(), HasSubstr("entry:/later"));
}

TEST_F(RefusalLogTest, AFloodHidesNeitherOtherPrincipalsNorOtherMethods) {
  for (int i = 0; i < 1'200; ++i) {
    Refuse("entry:/a", UserCaller("user-" + std::to_string(i)));
    Refuse("entry:/" + std::to_string(i));
    now += std::chrono::milliseconds(1);
  }
  EXPECT_EQ(lines.size(), 1'200u + 101u);
  lines.clear();
  Refuse("entry:/a", UserCaller("bob"));
  method = "AclService/CreateAcls";
  Refuse("cluster");
  EXPECT_THAT(lines, ElementsAre(HasSubstr("User:bob"), HasSubstr("CreateAcls")));
}

TEST_F(RefusalLogTest, KeepsNoCopyOfALongName) {
  const std::string name(size_t{1} << 20, 'k');
  const auto allocated = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
  const size_t before = allocated();
  for (int i = 0; i < 20; ++i) {
    Refuse(std::to_string(i) + name);
  }
  EXPECT_EQ(lines.size(), 20u);
  EXPECT_LT(allocated(), before + name.size());
}

}  // namespace
}  // namespace kvorum
