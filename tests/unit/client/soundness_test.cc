// Checks that any user input or controller response is either rejected or parsed correctly.

#include <gtest/gtest.h>

#include "google/rpc/error_details.pb.h"
#include "google/rpc/status.pb.h"
#include "tests/fuzz/command_line.h"
#include "tests/fuzz/endpoints.h"
#include "tests/fuzz/error_details.h"
#include "tests/fuzz/password.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::fuzz {
namespace {

TEST(ClientSoundnessTest, Endpoints) {
  EXPECT_EQ(FirstFault(EndpointsFault, "\"a:1, b ,[::1]:5,[fe80::1%eth0]\"\r"), "");
  for (const char* text : {"a]:80", "[a", "[]:80", "[::1]x:80", "a\x01:80", "a:b:80", "[::1]:"}) {
    EXPECT_FALSE(client::ParseEndpoints(text).ok()) << text;
  }
}

TEST(ClientSoundnessTest, PasswordFiles) {
  EXPECT_EQ(FirstFault(PasswordFault, "\xef\xbb\xbfp\xc3\xa4ss w0rd\r\nmore"), "");
}

TEST(ClientSoundnessTest, CommandLines) {
  EXPECT_EQ(FirstFault(CommandLineFault,
                       "topic\ncreate\n--config\na=1\nb=2\n--partitions=007\n++\n--\nt"),
            "");
}

TEST(ClientSoundnessTest, ErrorDetails) {
  const grpc::Status status = client::testing::MakeStatus(
      {grpc::StatusCode::UNAVAILABLE, "NOT_CONTROLLER", "not_executed", "other_node", "c:1", 250});
  EXPECT_EQ(FirstFault(ErrorDetailsFault, status.error_details()), "");
  google::rpc::RetryInfo retry;
  google::rpc::Status details;
  for (const int64_t seconds : {INT64_MAX, INT64_MIN}) {
    retry.mutable_retry_delay()->set_seconds(seconds);
    ASSERT_TRUE(details.add_details()->PackFrom(retry));
    EXPECT_EQ(ErrorDetailsFault(details.SerializeAsString()), "") << seconds;
  }
}

}  // namespace
}  // namespace kvorum::fuzz
