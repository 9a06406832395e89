// Tests TLS between controllers. A caller verifies the listener's identity, and a rejected caller
// learns nothing.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <string>

#include "tests/unit/rpc/peer_security_fixture.h"

namespace kvorum::rpc {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

TEST_F(PeerSecurityTest, ControllersAnswerEachOther) {
  Listen(SettingsOf(authority_.Give("controller-1")));
  const grpc::Status status = AskAs("controller-2");
  EXPECT_TRUE(status.ok()) << status.error_message();
  EXPECT_EQ(host_.questions, 1);
}

TEST_F(PeerSecurityTest, OnlyControllersAreAnswered) {
  Listen(SettingsOf(authority_.Give("controller-1")));
  for (const std::string name : {"alice", "broker-1", "controller-01"}) {
    const grpc::Status status = AskAs(name);
    EXPECT_EQ(status.error_code(), grpc::StatusCode::PERMISSION_DENIED) << status.error_message();
    EXPECT_THAT(status.error_message(), HasSubstr("User:" + name));
  }
  EXPECT_EQ(host_.questions, 0);
}

TEST_F(PeerSecurityTest, EachControllerSpeaksForItself) {
  Listen(SettingsOf(authority_.Give("controller-1")));
  const auto stub = Connect(Open(SettingsOf(authority_.Give("controller-2"))));
  for (const int32_t sender : {2, 3}) {
    grpc::ClientContext context;
    v1::BirthRequest request;
    request.set_node_id(sender);
    v1::BirthResponse response;
    const grpc::Status status = stub->Birth(&context, request, &response);
    EXPECT_EQ(status.ok(), sender == 2) << status.error_message();
  }
  EXPECT_EQ(host_.questions, 1);
}

TEST_F(PeerSecurityTest, OfOtherCasNobodyGetsIn) {
  const testing::TestAuthority other(directory_.path() + "/other");
  Listen(SettingsOf(authority_.Give("controller-1")));
  EXPECT_EQ(Ask(SettingsOf(other.Give("controller-2"))).error_code(),
            grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(host_.questions, 0);
}

TEST_F(PeerSecurityTest, WhoListensMustBeAControllerOfThatHost) {
  Listen(SettingsOf(authority_.Give("alice")));
  const grpc::Status stranger = AskAs("controller-2");
  EXPECT_EQ(stranger.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(stranger.error_message(), HasSubstr("User:alice is not a controller"));
  Listen(SettingsOf(authority_.Give("controller-1")));
  const grpc::Status elsewhere = Ask(SettingsOf(authority_.Give("controller-2")), "c1.example.com");
  EXPECT_EQ(elsewhere.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(elsewhere.error_message(), HasSubstr("does not name c1.example.com"));
  EXPECT_EQ(host_.questions, 0);
}

TEST_F(PeerSecurityTest, OneSideNeverFallsBackToPlaintext) {
  Listen({});
  EXPECT_EQ(AskAs("controller-2").error_code(), grpc::StatusCode::UNAVAILABLE);
  Listen(SettingsOf(authority_.Give("controller-1")));
  EXPECT_EQ(Ask({}).error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(host_.questions, 0);
}

TEST_F(PeerSecurityTest, OnTheWayToTlsBothAreAnswered) {
  for (const TlsMode mode : {TlsMode::kAllow, TlsMode::kPrefer}) {
    Listen(SettingsOf(authority_.Give("controller-1"), mode));
    const grpc::Status plain = Ask({});
    EXPECT_TRUE(plain.ok()) << plain.error_message();
    const grpc::Status secret = AskAs("controller-2");
    EXPECT_TRUE(secret.ok()) << secret.error_message();
  }
}

TEST_F(PeerSecurityTest, NewConnectionsUseRenewedCertificates) {
  Listen(SettingsOf(authority_.Give("controller-1")));
  // Rotates to a new CA, which no node trusts at first, without a restart.
  const testing::TestAuthority next(directory_.path() + "/next");
  const auto both = authority_.authority().certificate_pem + next.authority().certificate_pem;
  const std::string caller = next.Give("controller-2");
  ASSERT_EQ(tls::SaveText(caller + "/ca.crt", both, false), "");
  EXPECT_FALSE(Ask(SettingsOf(caller)).ok());
  ASSERT_EQ(tls::SaveText(directory_.path() + "/controller-1/ca.crt", both, false), "");
  const auto deadline = std::chrono::steady_clock::now() + seconds(20);
  grpc::Status status = Ask(SettingsOf(caller));
  while (!status.ok() && std::chrono::steady_clock::now() < deadline) {
    status = Ask(SettingsOf(caller));
  }
  EXPECT_TRUE(status.ok()) << status.error_message();
}

TEST_F(PeerSecurityTest, OnlySuperUsersMakeAClusterWhereAuthorizationIsOn) {
  SecuritySettings settings = SettingsOf(authority_.Give("controller-1"));
  settings.authorization = AuthorizationMode::kOn;
  settings.super_users = {"User:admin"};
  Listen(settings, ListenerKind::kClients);
  for (const std::string name : {"alice", "controller-2", "admin"}) {
    grpc::ClientContext context;
    v1::InitializeResponse response;
    const grpc::Status status =
        Connect(Open(SettingsOf(authority_.Give(name))))->Initialize(&context, {}, &response);
    EXPECT_EQ(status.ok(), name == "admin") << status.error_message();
  }
  EXPECT_EQ(host_.questions, 1);
}

TEST_F(PeerSecurityTest, WithoutAuthorizationAControllerOfASeparateCaCanInitializeANode) {
  const testing::TestAuthority of_clients(directory_.path() + "/clients");
  SecuritySettings settings = SettingsOf(of_clients.Give("controller-1"));
  settings.tls_controller_directory = authority_.Give("controller-1");
  Listen(settings);
  grpc::ClientContext context;
  v1::InitializeResponse response;
  const grpc::Status status = Connect(Open(SettingsOf(authority_.Give("controller-2"))))
                                  ->Initialize(&context, {}, &response);
  EXPECT_TRUE(status.ok()) << status.error_message();
}

TEST_F(PeerSecurityTest, AControllerCannotInitializeOrJoinANodeOnTheControllerListener) {
  SecuritySettings settings = SettingsOf(authority_.Give("controller-1"));
  settings.authorization = AuthorizationMode::kOn;
  settings.super_users = {"User:admin"};
  Listen(settings);
  for (const std::string name : {"controller-2", "admin"}) {
    const auto stub = Connect(Open(SettingsOf(authority_.Give(name))));
    std::array<grpc::ClientContext, 4> contexts;
    v1::InitializeResponse initialized;
    v1::CheckInitializeResponse checked;
    v1::JoinResponse joined;
    for (const grpc::Status& status :
         {stub->Initialize(&contexts[0], {}, &initialized),
          stub->CheckInitialize(&contexts[1], {}, &checked), stub->Join(&contexts[2], {}, &joined),
          stub->Restore(&contexts[3], &initialized)->Finish()}) {
      EXPECT_EQ(status.error_code(), grpc::StatusCode::PERMISSION_DENIED) << name;
    }
  }
  EXPECT_EQ(host_.questions, 0);
}

}  // namespace
}  // namespace kvorum::rpc
