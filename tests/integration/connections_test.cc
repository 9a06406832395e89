// Tests many connections, and many calls on one connection. Excess load is rejected at once, and
// other clients are unaffected.

#include <arpa/inet.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <vector>

#include "client/status.h"
#include "kvorum/v1/entry.grpc.pb.h"
#include "kvorum/v1/stream.grpc.pb.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

// TCP connections to 127.0.0.1 that never send data.
class SilentConnections {
 public:
  SilentConnections(const std::string& endpoint, int count) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port =
        htons(static_cast<uint16_t>(std::stoi(endpoint.substr(endpoint.rfind(':') + 1))));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    for (int i = 0; i < count; ++i) {
      fds_.push_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
      EXPECT_EQ(::connect(fds_.back(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    }
  }
  ~SilentConnections() {
    for (const int fd : fds_) {
      ::close(fd);
    }
  }
  SilentConnections(const SilentConnections&) = delete;
  SilentConnections& operator=(const SilentConnections&) = delete;

  // Returns the number of connections that the server has closed.
  int closed() const {
    int count = 0;
    char byte = 0;
    for (const int fd : fds_) {
      count += ::recv(fd, &byte, 1, MSG_DONTWAIT) == 0 || errno == ECONNRESET ? 1 : 0;
    }
    return count;
  }

 private:
  std::vector<int> fds_;
};

// A single connection that carries many open subscriptions and other calls.
class CrowdedConnection {
 public:
  explicit CrowdedConnection(const std::string& endpoint)
      : channel_(grpc::CreateChannel(endpoint, grpc::InsecureChannelCredentials())),
        streams_(v1::MetadataStreamService::NewStub(channel_)),
        entries_(v1::EntryService::NewStub(channel_)) {}
  ~CrowdedConnection() {
    for (const auto& subscription : subscriptions_) {
      subscription->context.TryCancel();
    }
  }

  // Opens another subscription. Returns OK once its first message arrives.
  grpc::Status Subscribe() {
    Subscription& added = *subscriptions_.emplace_back(std::make_unique<Subscription>());
    added.context.set_deadline(give_up_);
    added.stream = streams_->Subscribe(&added.context, {});
    v1::SubscribeResponse response;
    return added.stream->Read(&response) ? grpc::Status::OK : added.stream->Finish();
  }
  grpc::Status Put() {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kPatience);
    v1::PutEntryResponse response;
    return entries_->Put(&context, MakePut("k", "v"), &response);
  }

 private:
  struct Subscription {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientReader<v1::SubscribeResponse>> stream;
  };

  // All calls share one deadline, so that none expires early and frees a slot for another.
  const std::chrono::system_clock::time_point give_up_ =
      std::chrono::system_clock::now() + 8 * kPatience;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<v1::MetadataStreamService::Stub> streams_;
  std::unique_ptr<v1::EntryService::Stub> entries_;
  std::vector<std::unique_ptr<Subscription>> subscriptions_;
};

class ConnectionsTest : public ::testing::Test {
 protected:
  void Begin(std::vector<std::string> flags = {}) {
    ClusterOptions options = QuietOptions();
    options.run_flags.insert(options.run_flags.end(), flags.begin(), flags.end());
    cluster_ = std::make_unique<Cluster>(options);
    cluster_->StartAll();
    leader_ = cluster_->WaitForLeader();
    ASSERT_GE(leader_, 0);
    epoch_ = cluster_->AwaitDescription(leader_).header().leader_epoch();
  }
  // Checks that the leader has not changed and that a new client can write to it.
  void ExpectUnmoved() {
    // Use another process, because clients in one process share their connections.
    const CommandResult put = RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints",
                                          cluster_->endpoint(leader_), "entry", "put", "k", "2"});
    EXPECT_EQ(put.exit_code, 0) << put.output;
    const auto quorum = cluster_->AwaitDescription(leader_);
    EXPECT_EQ(quorum.header().leader_id(), leader_ + 1);
    EXPECT_EQ(quorum.header().leader_epoch(), epoch_);
  }

  std::unique_ptr<Cluster> cluster_;
  int leader_ = -1;
  int32_t epoch_ = -1;
};

TEST_F(ConnectionsTest, MoreThanThereAreDescriptorsDoNotCostTheLeadershipNorTheListener) {
  Begin();
  const rlimit few{.rlim_cur = 256, .rlim_max = 256};
  ASSERT_EQ(::prlimit(cluster_->process(leader_).pid(), RLIMIT_NOFILE, &few, nullptr), 0);
  const auto client = cluster_->MakeClient();
  ASSERT_TRUE(client->PutEntry(MakePut("k", "0")).ok());
  {
    const SilentConnections flood(cluster_->endpoint(leader_), 300);
    EXPECT_TRUE(Eventually([&] { return flood.closed() > 100; }));
    EXPECT_TRUE(client->PutEntry(MakePut("k", "1")).ok());
    // Other controllers still get through, even one that has to reconnect.
    const int follower = (leader_ + 1) % cluster_->size();
    cluster_->Kill(follower);
    cluster_->Start(follower);
    EXPECT_TRUE(AwaitConvergence(*cluster_).has_value());
  }
  ExpectUnmoved();
}

TEST_F(ConnectionsTest, AFullClientListenerTurnsAwayAndGoesOnLeading) {
  Begin({"--client-max-connections=8"});
  const auto client = cluster_->MakeClient();
  ASSERT_TRUE(client->PutEntry(MakePut("k", "0")).ok());
  {
    const SilentConnections flood(cluster_->endpoint(leader_), 30);
    EXPECT_TRUE(Eventually([&] { return flood.closed() >= 30 - 8; }));
    EXPECT_TRUE(client->PutEntry(MakePut("k", "1")).ok());
  }
  ExpectUnmoved();
}

TEST_F(ConnectionsTest, ThousandsOfSubscriptionsOnOneConnectionHoldUpNobody) {
  constexpr int kSubscriptions = 1'500;
  Begin({fmt::format("--stream-max-subscriptions={}", kSubscriptions)});
  CrowdedConnection connection(cluster_->endpoint(leader_));
  for (int i = 0; i < kSubscriptions; ++i) {
    const grpc::Status status = connection.Subscribe();
    ASSERT_TRUE(status.ok()) << i << ": " << status.error_message();
  }
  const client::CallError one_more = client::ParseStatus(connection.Subscribe());
  EXPECT_EQ(one_more.code, grpc::StatusCode::RESOURCE_EXHAUSTED) << client::ToText(one_more);
  EXPECT_THAT(one_more.message, ::testing::HasSubstr("1500 subscriptions"));
  const grpc::Status put = connection.Put();
  EXPECT_TRUE(put.ok()) << put.error_message();
}

TEST(WrongListenerTest, KvorumctlSaysWhichOneItNeeds) {
  Cluster cluster({.controllers = 1});
  cluster.StartAll();
  ASSERT_GE(cluster.WaitForLeader(), 0);
  const CommandResult result = RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints",
                                           cluster.controller_endpoint(0), "topic", "list"});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_TRUE(Contains(result.output, "not controller listeners")) << result.output;
}

TEST_F(ConnectionsTest, EveryListenerOnAllAddressesIsReachedOverIpv6) {
  const std::vector<int> ports = FreePorts(3);
  const TemporaryDirectory directory("kvorum-ipv6");
  const Process dev(
      {Cluster::BinaryPath("kvorumd"), "dev", "--client-listener",
       fmt::format("0.0.0.0:{}", ports[0]), "--controller-listener",
       fmt::format("0.0.0.0:{}", ports[1]), "--http-listener", fmt::format("0.0.0.0:{}", ports[2])},
      directory.path() + "/log");
  for (const std::string host : {"127.0.0.1", "[::1]"}) {
    client::ControllerClient client(EndpointsOf(fmt::format("{}:{}", host, ports[0])));
    EXPECT_TRUE(client.PutEntry(MakePut("k", "v")).ok()) << host;
    const auto page = [&] {
      return RunCommand({"curl", "-sS", "-g", "-m", "5",
                         fmt::format("http://{}:{}/readyz", host, ports[2])})
          .output;
    };
    EXPECT_TRUE(Eventually([&] { return Contains(page(), "ok"); })) << host << ": " << page();
  }
}

}  // namespace
}  // namespace kvorum::testing
