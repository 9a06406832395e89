// Checks that the client never uses weaker transport security than is configured.

#include "client/transport_security.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <latch>

#include "client/common/tls/identity.h"
#include "client/metadata_watcher.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"
#include "tests/unit/client/fake_controller.h"
#include "tests/unit/client/forwarder.h"
#include "tests/unit/client/recording_listener.h"

namespace kvorum::client {
namespace {

using kvorum::testing::ServerCredentialsOf;
using kvorum::testing::TemporaryDirectory;
using kvorum::testing::TestAuthority;
using std::chrono::milliseconds;
using testing::FakeController;
using testing::Forwarder;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kSecret[] = "what nobody on the way may read";
constexpr char kLoopback[] = "127.0.0.1";
constexpr char kTlsHandshake = 0x16;

grpc::Status PutOk(const v1::PutEntryRequest&, v1::PutEntryResponse& response) {
  response.mutable_header()->set_leader_id(2);
  response.mutable_header()->set_node_id(2);
  return grpc::Status::OK;
}

class TransportSecurityTest : public ::testing::Test {
 protected:
  ControllerClient ClientOf(std::vector<std::string> endpoints, TlsOptions options) const {
    return ControllerClient(std::make_shared<Endpoints>(std::move(endpoints), std::move(options)));
  }
  ControllerClient ClientOf(std::vector<std::string> endpoints) const {
    return ClientOf(std::move(endpoints), {.directory = client_});
  }
  // Puts an entry and returns the error, or an empty string on success.
  static std::string Put(ControllerClient& client, milliseconds timeout = milliseconds(10'000)) {
    v1::PutEntryRequest request;
    request.set_value(kSecret);
    const auto answer = client.PutEntry(request, {timeout, ""});
    return answer.ok() ? "" : ToText(answer.error());
  }

  const TemporaryDirectory directory_{"kvorum-tls"};
  const TestAuthority authority_{directory_.path()};
  const TestAuthority stranger_{directory_.path() + "/stranger"};
  const std::string client_ = authority_.Give("client");
  const std::string server_ = authority_.Give("server");
};

TEST_F(TransportSecurityTest, GoesToTheLeaderThatAnotherNames) {
  FakeController follower(kLoopback, ServerCredentialsOf(server_));
  FakeController leader(kLoopback, ServerCredentialsOf(server_));
  follower.on_put = [&](const auto&, auto&) { return testing::NotController(leader.endpoint()); };
  leader.on_put = PutOk;
  ControllerClient client = ClientOf({follower.endpoint()});
  EXPECT_EQ(Put(client), "");
  EXPECT_EQ(leader.call_count(), 1);
}

// A shared certificate provider fails about one round in 1,000 under load; use --gtest_repeat.
TEST_F(TransportSecurityTest, ConcurrentFirstConnectionsWithStoresAllSucceed) {
  constexpr int kRounds = 25;
  const tls::IdentityFiles files = tls::FilesIn(client_);
  auto kafka = std::make_shared<tls::Credentials>();
  kafka->stores.emplace().trusted.path = files.authorities;
  kafka->stores->keys.path = client_ + "/keystore.pem";
  std::ofstream(kafka->stores->keys.path)
      << std::ifstream(files.key).rdbuf() << std::ifstream(files.certificate).rdbuf();
  std::vector<std::unique_ptr<FakeController>> servers(4);
  for (auto& server : servers) {
    server = std::make_unique<FakeController>(kLoopback, ServerCredentialsOf(server_));
  }
  for (int round = 0; round < kRounds; ++round) {
    Channels channels(TlsOptions{.kafka = kafka});
    std::latch start(std::ssize(servers));
    std::vector<std::future<bool>> attempts;
    for (const auto& server : servers) {
      attempts.push_back(std::async(std::launch::async, [&] {
        start.arrive_and_wait();
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
        return channels.Connect(server->endpoint(), deadline) != nullptr;
      }));
    }
    for (auto& attempt : attempts) {
      EXPECT_TRUE(attempt.get()) << "in round " << round;
    }
  }
}

TEST_F(TransportSecurityTest, SaysNothingToAControllerWithoutTls) {
  FakeController open;
  open.on_put = PutOk;
  Forwarder wire({open.endpoint()});
  ControllerClient client = ClientOf({wire.endpoint()});
  EXPECT_THAT(Put(client, milliseconds(2000)),
              HasSubstr("no TLS connection to " + wire.endpoint()));
  EXPECT_EQ(open.call_count(), 0);
  EXPECT_EQ(wire.sent().front(), kTlsHandshake);
  EXPECT_THAT(wire.sent(), Not(HasSubstr("PRI * HTTP/2")));
}

TEST_F(TransportSecurityTest, SaysNothingToALeaderWithoutTls) {
  FakeController open;
  open.on_put = PutOk;
  Forwarder wire({open.endpoint()});
  FakeController follower(kLoopback, ServerCredentialsOf(server_));
  follower.on_put = [&](const auto&, auto&) { return testing::NotController(wire.endpoint()); };
  ControllerClient client = ClientOf({follower.endpoint()});
  EXPECT_TRUE(testing::Eventually([&] {
    EXPECT_NE(Put(client, milliseconds(500)), "");
    return wire.connection_count() >= 1;
  }));
  EXPECT_EQ(open.call_count(), 0);
  EXPECT_THAT(wire.sent(), Not(HasSubstr(kSecret)));
}

TEST_F(TransportSecurityTest, AStreamSaysNothingToAControllerWithoutTls) {
  FakeController open;
  Forwarder wire({open.endpoint()});
  testing::RecordingListener listener;
  MetadataWatcher watcher(
      std::make_shared<Endpoints>(std::vector{wire.endpoint()}, TlsOptions{.directory = client_}),
      {}, listener);
  watcher.Start();
  EXPECT_TRUE(testing::Eventually([&] { return !watcher.status().last_error.empty(); }));
  watcher.Stop();
  EXPECT_THAT(watcher.status().last_error, HasSubstr("no TLS connection"));
  EXPECT_EQ(open.call_count(), 0);
}

TEST_F(TransportSecurityTest, ChecksWhoseTheServersCertificateIs) {
  FakeController elsewhere(
      kLoopback, ServerCredentialsOf(authority_.Give("a", {.dns_names = {"a.example.com"}})));
  elsewhere.on_put = PutOk;
  ControllerClient client = ClientOf({elsewhere.endpoint()});
  EXPECT_NE(Put(client, milliseconds(500)), "");
  ControllerClient by_tunnel =
      ClientOf({elsewhere.endpoint()}, {.directory = client_, .server_name = "a.example.com"});
  EXPECT_EQ(Put(by_tunnel), "");

  FakeController foreign(kLoopback, ServerCredentialsOf(stranger_.Give("server")));
  foreign.on_put = PutOk;
  ControllerClient of_foreign = ClientOf({foreign.endpoint()});
  EXPECT_NE(Put(of_foreign, milliseconds(500)), "");
  EXPECT_EQ(foreign.call_count(), 0);
}

TEST_F(TransportSecurityTest, ShowsARenewedCertificateFromTheNextConnectionOn) {
  FakeController controller(kLoopback, ServerCredentialsOf(server_));
  controller.on_put = PutOk;
  const std::string own = directory_.path() + "/own";
  ControllerClient client = ClientOf({controller.endpoint()}, {.directory = own});
  EXPECT_THAT(Put(client, milliseconds(300)), HasSubstr(own + "/tls.crt: No such file"));
  const auto save = [&](const TestAuthority& issuer) {
    const auto issued = tls::Issue({.common_names = {"me"}}, &issuer.authority());
    ASSERT_EQ(tls::SaveIdentity(own, *issued.value, authority_.authority().certificate_pem), "");
  };
  save(stranger_);
  EXPECT_NE(Put(client, milliseconds(500)), "") << "the controller does not know that CA";
  save(authority_);
  EXPECT_EQ(Put(client), "");
}

TEST_F(TransportSecurityTest, KeepsWhatWasGoodWhileTheFilesDoNotFitTogether) {
  FakeController controller(kLoopback, ServerCredentialsOf(server_));
  controller.on_put = PutOk;
  ControllerClient client = ClientOf({controller.endpoint()});
  ASSERT_EQ(Put(client), "");
  std::filesystem::copy_file(server_ + "/tls.key", client_ + "/tls.key",
                             std::filesystem::copy_options::overwrite_existing);
  EXPECT_THAT(FindFileFault({.directory = client_}), HasSubstr("tls.key: it does not belong to"));
  client.endpoints()->channels().Renew(controller.endpoint());
  EXPECT_EQ(Put(client), "");
}

TEST_F(TransportSecurityTest, ConnectsOverLongWays) {
  FakeController controllers[2] = {FakeController(kLoopback, ServerCredentialsOf(server_)),
                                   FakeController(kLoopback, ServerCredentialsOf(server_))};
  std::vector<std::unique_ptr<Forwarder>> ways;
  std::vector<std::string> endpoints;
  for (FakeController& controller : controllers) {
    controller.on_put = PutOk;
    ways.push_back(std::make_unique<Forwarder>(std::vector{controller.endpoint()}));
    ways.back()->Delay(milliseconds(150));
    endpoints.push_back(ways.back()->endpoint());
  }
  ControllerClient client = ClientOf(endpoints);
  EXPECT_EQ(Put(client), "");
}

TEST_F(TransportSecurityTest, TakesFilesOneByOne) {
  TlsOptions options{.certificate_file = client_ + "/tls.crt", .key_file = client_ + "/tls.key"};
  EXPECT_THAT(FindFileFault(options), HasSubstr("no file is named"));
  options.authorities_file = server_ + "/ca.crt";
  EXPECT_EQ(FindFileFault(options), "");
  FakeController controller(kLoopback, ServerCredentialsOf(server_));
  controller.on_put = PutOk;
  ControllerClient client = ClientOf({controller.endpoint()}, options);
  EXPECT_EQ(Put(client), "");
}

}  // namespace
}  // namespace kvorum::client
