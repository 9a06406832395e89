// Checks that any input to the HTTP listener gets a valid HTTP response.

#include "tests/fuzz/soundness.h"

#include <gtest/gtest.h>

#include "tests/fuzz/http_request.h"

namespace kvorum::fuzz {
namespace {

TEST(HttpSoundnessTest, Requests) {
  EXPECT_EQ(FirstFault(HttpRequestFault, "GET /livez?verbose=1 HTTP/1.1\r\nHost: c1:7402"), "");
}

}  // namespace
}  // namespace kvorum::fuzz
