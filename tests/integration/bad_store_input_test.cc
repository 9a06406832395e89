// Sends invalid ranges, times to live and limits. Each is refused and changes nothing.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/integration/bad_input_fixture.h"

namespace kvorum::testing {
namespace {

constexpr char kGetMany[] = "kvorum.v1.EntryService/GetMany";
constexpr char kDeleteMany[] = "kvorum.v1.EntryService/DeleteMany";

std::vector<BadRequest> InvalidRequests(const std::string& method, const std::string& reason,
                                        const std::vector<std::string>& texts) {
  std::vector<BadRequest> cases;
  for (const std::string& text : texts) {
    cases.push_back({method, text, kInvalidArgument, reason});
  }
  return cases;
}

TEST_F(BadInputTest, RefusesBadTimesToLive) {
  const std::string method = "kvorum.v1.EntryService/PutExpiring";
  ExpectRefused(InvalidRequests(
      method, "INVALID_REQUEST",
      {"key: 'k'", "key: 'k' ttl {}", "key: 'k' ttl { seconds: -1 }", "key: 'k' ttl { nanos: -1 }",
       "key: 'k' ttl { nanos: 1000000000 }", "key: 'k' ttl { seconds: 9223372036854775807 }"}));
  const std::string ttl = "ttl { seconds: 1 } ";
  ExpectRefused({{method, ttl, kInvalidArgument, "INVALID_KEY"},
                 {method, ttl + "key: 'k' expected_version: 0", kAborted, "INVALID_UPDATE_VERSION"},
                 {method, ttl + fmt::format("key: 'k' value: '{}'", std::string(1'000'001, 'v')),
                  kInvalidArgument, "VALUE_TOO_LARGE"}});
}

TEST_F(BadInputTest, RefusesBadListsOfKeys) {
  for (const char* method : {kGetMany, kDeleteMany}) {
    ExpectRefused(InvalidRequests(method, "INVALID_REQUEST", {""}));
    ExpectRefused(
        InvalidRequests(method, "POLICY_VIOLATION", {Repeat("names { key: 'k' } ", 1001)}));
  }
  ExpectRefused(InvalidRequests(kDeleteMany, "INVALID_REQUEST", {"range {} names { key: 'k' }"}));
  ExpectRefused(InvalidRequests(kDeleteMany, "INVALID_KEY", {"names { key: 'k' } names {}"}));
  ExpectItemRefused({{kGetMany, "names {} names { key: 'k' }", kInvalidArgument, "INVALID_KEY"},
                     {kGetMany, "names { key: 'missing' }", kNotFound, "UNKNOWN_KEY"}});
}

TEST_F(BadInputTest, RefusesBadRanges) {
  const std::string list = "kvorum.v1.EntryService/List";
  for (const std::string& bad : {std::string(600, 'k'), std::string("a\\nb")}) {
    for (const char* field : {"prefix", "start", "end"}) {
      ExpectRefused(InvalidRequests(kDeleteMany, "INVALID_KEY",
                                    {fmt::format("range {{ {}: '{}' }}", field, bad)}));
    }
    for (const char* field : {"start", "end", "after", "delimiter"}) {
      ExpectRefused(InvalidRequests(list, "INVALID_KEY",
                                    {fmt::format("selection {{ {}: '{}' }}", field, bad)}));
    }
  }
  ExpectRefused(InvalidRequests(list, "INVALID_REQUEST",
                                {"selection { limit: -1 }", "selection { limit: 10001 }",
                                 "selection { limit: 1 } page { page_size: 1 }"}));
}

TEST_F(BadInputTest, RefusesBadPreconditionsOfEntries) {
  const std::string commit = "kvorum.v1.MetadataService/Commit";
  const auto guarded = [](const std::string& condition) {
    return "operations { delete_entry { key: 'k' } } preconditions { " + condition + " }";
  };
  ExpectRefused(InvalidRequests(
      commit, "INVALID_REQUEST",
      {guarded("entry_writes { key: 'k' write_count: -1 }"), guarded("range { count: -1 }")}));
  ExpectRefused({{commit, guarded("entry_writes { key: 'k' write_count: 2 }"), kAborted,
                  "INVALID_UPDATE_VERSION"}});
}

TEST_F(BadInputTest, RefusesBadLimitsOfTheStore) {
  ExpectRefused(
      InvalidRequests("kvorum.v1.EntryService/AlterLimits", "INVALID_REQUEST",
                      {"max_entry_count: 1", "scope: 99 max_entry_count: 1", "scope: SCOPE_STORE",
                       "scope: SCOPE_STORE namespace: 'n' max_entry_count: 1",
                       "scope: SCOPE_STORE max_entry_count: -1",
                       "scope: SCOPE_STORE max_size_bytes: 9223372036854775807"}));
}

}  // namespace
}  // namespace kvorum::testing
