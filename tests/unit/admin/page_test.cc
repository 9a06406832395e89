#include "server/admin/page.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/status/status.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

HttpEndpoint::Pages TestPages() {
  HttpEndpoint::Pages pages;
  AddPage(
      [] {
        v1::GetOverviewResponse overview;
        overview.set_waiting("for others");
        return overview;
      },
      {"controller-1.example"}, pages);
  return pages;
}

// Returns the status and the headers in HTTP's notation, followed by the body.
std::string Get(const std::string& path, const std::string& host,
                const HttpEndpoint::Pages& pages = TestPages()) {
  const HttpEndpoint::Answer answer = pages.at(path)({.host = host});
  std::string text = std::to_string(answer.status) + " \r\n";
  for (const http::Header& header : answer.headers) {
    text.append(header.name).append(": ").append(header.value).append("\r\n");
  }
  return text + answer.body;
}

TEST(PageTest, ServesItsFilesWithHeadersThatLetNothingElseIn) {
  for (const std::string path : {"/", "/page.js", "/page.css", "/api/overview"}) {
    const std::string answer = Get(path, "127.0.0.1:7402");
    EXPECT_THAT(answer, StartsWith("200 ")) << path;
    EXPECT_THAT(answer, HasSubstr("\r\nContent-Security-Policy: default-src 'none'; ")) << path;
    EXPECT_THAT(answer, HasSubstr("\r\nX-Content-Type-Options: nosniff\r\n")) << path;
  }
  EXPECT_THAT(Get("/", "localhost"),
              HasSubstr("<script src=\"/page.js\" type=\"module\"></script>"));
  EXPECT_THAT(Get("/api/overview", "localhost"), HasSubstr(R"({"waiting":"for others"})"));
}

TEST(PageTest, AnswersToItsOwnNamesOnly) {
  for (const std::string host : {"127.0.0.1:7402", "10.1.2.3", "[::1]:7402", "LOCALHOST:80",
                                 "controller-1.example:7402", "Controller-1.Example"}) {
    EXPECT_THAT(Get("/api/overview", host), StartsWith("200 ")) << host;
  }
  for (const std::string host : {"", ":", "[", "[]:7402", "evil.example", "evil.example:7402",
                                 "localhost.evil.example", "127.0.0.1.evil.example:7402"}) {
    const std::string answer = Get("/api/overview", host);
    EXPECT_THAT(answer, StartsWith("421 ")) << host;
    EXPECT_THAT(answer, Not(HasSubstr("for others"))) << host;
  }
}

TEST(PageTest, SaysWhyThereIsNoAnswer) {
  HttpEndpoint::Pages pages;
  AddPage([] { return absl::UnavailableError("this controller is stopping"); }, {}, pages);
  const std::string answer = Get("/api/overview", "localhost", pages);
  EXPECT_THAT(answer, StartsWith("503 "));
  EXPECT_THAT(answer, HasSubstr("this controller is stopping"));
}

TEST(PageTest, AnswersWithALimitedSizeWhateverTheNames) {
  // JSON writes each of these as six characters.
  const std::string longest(300, '<');
  v1::GetOverviewResponse overview;
  overview.set_broker_count(100);
  for (int i = 0; i < 100; ++i) {
    overview.add_brokers()->set_last_rejection(longest);
    overview.add_partitions()->set_topic(longest);
    overview.add_commits()->set_reason(longest);
  }
  const std::string json = OverviewJson(overview);
  EXPECT_LE(json.size(), 200'000);
  EXPECT_THAT(json, HasSubstr("\"brokerCount\":100"));
  EXPECT_THAT(json, HasSubstr("\"lastRejection\""));
}

}  // namespace
}  // namespace kvorum
