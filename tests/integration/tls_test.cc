// Tests enabling TLS on a cluster without downtime, and which callers it then accepts.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/status.h"
#include "kvorum/v1/broker.grpc.pb.h"
#include "kvorum/v1/entry.grpc.pb.h"
#include "kvorum/v1/quorum.grpc.pb.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/stream_reader.h"
#include "tests/integration/test_util.h"
#include "tests/support/delaying_relay.h"
#include "tests/support/test_authority.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class TlsTest : public ::testing::Test {
 protected:
  // Configures controller `index` for its next start. An empty mode omits the TLS settings.
  void Configure(int index, const std::string& mode, std::vector<std::string> flags = {}) {
    if (!mode.empty()) {
      const std::string name = fmt::format("controller-{}", index + 1);
      flags.insert(flags.end(), {"--tls-directory", authority_.Give(name), "--tls-mode", mode});
    }
    if (mode == "require" && std::ranges::count(flags, "--authorization") == 0) {
      flags.insert(flags.end(), {"--authorization", "off"});
    }
    cluster_.SetFlags(index, std::move(flags));
  }
  void StartAll(const std::string& mode, const std::vector<std::string>& flags = {}) {
    for (int i = 0; i < cluster_.size(); ++i) {
      Configure(i, mode, flags);
    }
    cluster_.StartAll();
    for (int i = 0; i < cluster_.size(); ++i) {
      AwaitReady(i);
    }
  }
  // Performs a rolling restart into `mode`.
  void RestartWith(const std::string& mode) {
    for (int i = 0; i < cluster_.size(); ++i) {
      Configure(i, mode);
      EXPECT_EQ(cluster_.Stop(i), 0);
      cluster_.Start(i);
      AwaitReady(i);
    }
  }
  void AwaitReady(int index) {
    const auto is_ready = [&] { return Contains(Page(index, "readyz"), "ok"); };
    EXPECT_TRUE(Eventually(is_ready)) << cluster_.ReadLog(index);
  }
  std::string Page(int index, std::string_view page) const {
    return RunCommand({"curl", "-sS", "-m", "5",
                       fmt::format("http://{}/{}", cluster_.http_endpoint(index), page)})
        .output;
  }

  std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const std::string& name) const {
    return ChannelCredentialsOf(authority_.Give(name));
  }
  // Returns the quorum description from controller `index`.
  std::optional<v1::DescribeQuorumResponse> DescribeAs(const std::string& name, int index) const {
    const auto stub =
        v1::QuorumService::NewStub(MakeRawChannel(cluster_.endpoint(index), CredentialsOf(name)));
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kPatience);
    v1::DescribeQuorumResponse response;
    const grpc::Status status = stub->DescribeQuorum(&context, {}, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return status.ok() ? std::optional(response) : std::nullopt;
  }
  // Connects to the current leader.
  std::shared_ptr<grpc::Channel> ConnectToLeader(const std::string& name) const {
    int leader = -1;
    EXPECT_TRUE(Eventually([&] {
      const auto quorum = DescribeAs(name, 0);
      leader = quorum.has_value() ? quorum->header().leader_id() - 1 : -1;
      return leader >= 0;
    }));
    return MakeRawChannel(cluster_.endpoint(std::max(leader, 0)), CredentialsOf(name));
  }
  void PutAs(const std::string& name, const std::string& key) const {
    grpc::Status status;
    EXPECT_TRUE(Eventually([&] {
      const auto stub = v1::EntryService::NewStub(ConnectToLeader(name));
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + kPatience);
      v1::PutEntryResponse response;
      status = stub->Put(&context, MakePut(key, "v"), &response);
      return status.ok();
    })) << status.error_message();
  }

  Cluster cluster_{QuietOptions()};
  const TestAuthority authority_{cluster_.path() + "/certificates"};
};

TEST_F(TlsTest, WhereItIsRequiredNobodyComesInPlaintext) {
  StartAll("require");
  PutAs("alice", "k");
  for (int i = 0; i < cluster_.size(); ++i) {
    EXPECT_FALSE(cluster_.Describe(i).has_value());
    const auto quorum = DescribeAs("alice", i);
    ASSERT_TRUE(quorum.has_value());
    EXPECT_EQ(quorum->security().tls_mode(), "require");
    EXPECT_EQ(quorum->security().principal(), "User:alice");
    EXPECT_EQ(quorum->security().problem(), "");
    EXPECT_GT(quorum->security().certificate_expiry_ms(), 0);
    EXPECT_THAT(Page(i, "metrics"), HasSubstr("\nkvorum_security_open 0"));
  }
}

TEST_F(TlsTest, FromOpenToClosedWithoutAStop) {
  StartAll("");
  WriteLoad writes(cluster_, 2, "plain/");
  StreamReader plain(cluster_.endpoint(0));
  RestartWith("allow");
  StreamReader secret(cluster_.endpoint(1), std::nullopt, v1::SOURCE_LOCAL, CredentialsOf("alice"));
  EXPECT_TRUE(writes.AwaitMore(20));
  RestartWith("prefer");
  EXPECT_TRUE(writes.AwaitMore(20));
  EXPECT_THAT(Page(0, "metrics"), HasSubstr("plaintext_connections_total{listener=\"client\"}"));
  writes.Stop();
  plain.Stop();
  RestartWith("require");
  PutAs("alice", "last");
  const auto quorum = DescribeAs("alice", 0);
  ASSERT_TRUE(quorum.has_value());
  EXPECT_TRUE(secret.AwaitOffset(quorum->high_watermark()));
  EXPECT_THAT(plain.Snapshot().problems(), IsEmpty());
  EXPECT_THAT(secret.Snapshot().problems(), IsEmpty());
  ExpectHolds(secret.Snapshot().entries(), writes, "plain/");
}

TEST_F(TlsTest, AndBack) {
  StartAll("require");
  StreamReader secret(cluster_.endpoint(1), std::nullopt, v1::SOURCE_LOCAL, CredentialsOf("alice"));
  PutAs("alice", "first");
  RestartWith("prefer");
  WriteLoad writes(cluster_, 2, "plain/");
  EXPECT_TRUE(writes.AwaitMore(20));
  RestartWith("allow");
  EXPECT_TRUE(writes.AwaitMore(20));
  secret.Stop();
  EXPECT_THAT(secret.Snapshot().problems(), IsEmpty());
  RestartWith("");
  EXPECT_TRUE(writes.AwaitMore(20));
  writes.Stop();
  ExpectHolds(ListAll(*cluster_.MakeClient()), writes, "plain/");
}

TEST_F(TlsTest, WhereRightsCountTheCertificateTellsWhoAsks) {
  StartAll("require", {"--authorization", "on", "--super-users", "User:admin"});
  PutAs("admin", "k");
  const auto stub = v1::EntryService::NewStub(ConnectToLeader("alice"));
  grpc::ClientContext context;
  v1::PutEntryResponse response;
  const client::CallError refusal =
      client::ParseStatus(stub->Put(&context, MakePut("k", "hers"), &response));
  EXPECT_EQ(refusal.code, grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_THAT(refusal.message, HasSubstr("User:alice"));
}

TEST_F(TlsTest, LongCallsEndBeforeTheirConnectionIsCut) {
  StartAll("require",
           {"--tls-connection-max-age-ms", "1000", "--stream-bookmark-interval-ms", "100"});
  const auto channel = ConnectToLeader("broker-1");
  const auto brokers = v1::BrokerService::NewStub(channel);
  v1::RegisterBrokerRequest broker;
  broker.set_broker_id(1);
  broker.set_incarnation_id("0123456789abcdef");
  v1::Endpoint* endpoint = broker.add_endpoints();
  endpoint->set_name("PLAINTEXT");
  endpoint->set_host("localhost");
  endpoint->set_port(9092);
  v1::RegisterBrokerResponse registered;
  grpc::ClientContext registering;
  ASSERT_TRUE(brokers->RegisterBroker(&registering, broker, &registered).ok());

  grpc::ClientContext subscribing;
  const auto stream = v1::MetadataStreamService::NewStub(channel)->Subscribe(&subscribing, {});
  v1::HoldSessionRequest session;
  session.set_broker_id(1);
  session.set_broker_epoch(registered.broker_epoch());
  v1::HoldSessionResponse held;
  grpc::ClientContext holding;
  const grpc::Status hold_end = brokers->HoldSession(&holding, session, &held);
  EXPECT_TRUE(hold_end.ok()) << hold_end.error_message();
  v1::SubscribeResponse update;
  while (stream->Read(&update)) {
  }
  const grpc::Status stream_end = stream->Finish();
  EXPECT_TRUE(stream_end.ok()) << stream_end.error_message();

  // The broker's session is still active, so another incarnation is rejected.
  broker.set_incarnation_id("another one....!");
  grpc::ClientContext replacing;
  EXPECT_EQ(client::ParseStatus(brokers->RegisterBroker(&replacing, broker, &registered)).reason,
            v1::DUPLICATE_BROKER_REGISTRATION);
}

// A handshake takes two round trips more than plaintext.
class FarApartTest : public TlsTest, public ::testing::WithParamInterface<int> {};

TEST_P(FarApartTest, ControllersFindEachOtherAndALeader) {
  std::vector<std::unique_ptr<DelayingRelay>> relays;
  for (int i = 0; i < cluster_.size(); ++i) {
    const std::string known = cluster_.controller_endpoint(i);
    relays.push_back(std::make_unique<DelayingRelay>(std::stoi(known.substr(known.rfind(':') + 1)),
                                                     cluster_.HideControllerListener(i),
                                                     milliseconds(GetParam() / 2)));
  }
  const auto start = std::chrono::steady_clock::now();
  StartAll("require", {"--quorum-election-timeout-ms", "1000"});
  PutAs("alice", "first");
  const auto before = DescribeAs("alice", 0);
  ASSERT_TRUE(before.has_value());
  const int leader = before->header().leader_id() - 1;
  cluster_.Kill(leader);
  cluster_.Start(leader);
  AwaitReady(leader);
  PutAs("alice", "second");
  for (const auto& relay : relays) {
    // Each of the two peers retries a few times a second while this controller is down.
    const auto seconds = (std::chrono::steady_clock::now() - start) / std::chrono::seconds(1);
    EXPECT_LE(relay->connection_count(), 30 + 4 * seconds);
  }
}

INSTANTIATE_TEST_SUITE_P(RoundTrip, FarApartTest, ::testing::Values(80, 150));

}  // namespace
}  // namespace kvorum::testing
