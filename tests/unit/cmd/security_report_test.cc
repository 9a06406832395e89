#include "server/admin/security_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(OpenDoorWarningTest, NamesTheListenersThatOthersReachInPlaintext) {
  ServerConfig config;
  config.client_listener.host = config.controller_listener.host = "0.0.0.0";
  EXPECT_THAT(OpenDoorWarning(config),
              AllOf(HasSubstr("0.0.0.0:7400 or 0.0.0.0:7401"), HasSubstr("tls-directory")));
  config.client_listener.host = "127.0.0.1";
  EXPECT_THAT(OpenDoorWarning(config), Not(HasSubstr("7400")));
  config.controller_listener.host = "::1";
  EXPECT_EQ(OpenDoorWarning(config), "");
}

TEST(OpenDoorWarningTest, EndsWithPlaintext) {
  ServerConfig config;
  config.client_listener.host = "0.0.0.0";
  config.security.tls_directory = "/tls";
  config.security.tls_mode = TlsMode::kPrefer;
  EXPECT_THAT(OpenDoorWarning(config), HasSubstr("tls-mode"));
  config.security.tls_mode = TlsMode::kRequire;
  EXPECT_EQ(OpenDoorWarning(config), "");
}

}  // namespace
}  // namespace kvorum
