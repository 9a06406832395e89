// Tests the client on networks that drop connections silently, use other names for controllers, put
// several controllers behind one address, or require a proxy.

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <ifaddrs.h>

#include <cstdlib>

#include "client/metadata_watcher.h"
#include "tests/unit/client/fake_controller.h"
#include "tests/unit/client/forwarder.h"
#include "tests/unit/client/recording_listener.h"

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;
using testing::At;
using testing::Eventually;
using testing::FakeController;
using testing::FakeStream;
using testing::Forwarder;
using testing::NotController;

constexpr char kUnknownName[] = "controller.invalid:7400";  // RFC 6761: never resolves

// Makes `node` respond as the leader, node 2.
void Lead(FakeController& node) {
  node.on_put = [](const auto&, v1::PutEntryResponse& response) {
    response.mutable_header()->set_node_id(2);
    response.mutable_header()->set_leader_id(2);
    return grpc::Status::OK;
  };
}

class ClientNetworkTest : public ::testing::Test {
 protected:
  ClientNetworkTest() { Lead(leader_); }

  // Puts an entry and returns the error reason, or an empty string on success.
  static std::string Put(ControllerClient& client, milliseconds timeout = milliseconds(10'000)) {
    const auto answer = client.PutEntry({}, {timeout, ""});
    return answer.ok() ? "" : ToText(answer.error());
  }
  static ControllerClient ClientOf(std::vector<std::string> endpoints) {
    return ControllerClient(std::make_shared<Endpoints>(std::move(endpoints)));
  }

  FakeController leader_;
};

TEST_F(ClientNetworkTest, ConnectsAnewAfterACallThatTimedOut) {
  Forwarder nat({leader_.endpoint()});
  ControllerClient client = ClientOf({nat.endpoint()});
  ASSERT_EQ(Put(client), "");
  nat.Forget();
  EXPECT_NE(Put(client, milliseconds(200)), "");
  EXPECT_EQ(Put(client), "");
  EXPECT_EQ(nat.connection_count(), 2);
}

TEST_F(ClientNetworkTest, TakesOneForgottenConnectionForASignThatOthersAre) {
  FakeController follower;
  Forwarder to_leader({leader_.endpoint()});
  Forwarder to_follower({follower.endpoint()});
  follower.on_put = [&](const auto&, auto&) { return NotController(to_leader.endpoint(), 1); };
  ControllerClient client = ClientOf({to_follower.endpoint(), to_leader.endpoint()});
  ASSERT_EQ(Put(client), "");
  to_leader.Forget();
  to_follower.Forget();
  EXPECT_NE(Put(client, milliseconds(200)), "");
  EXPECT_EQ(Put(client, milliseconds(2000)), "");  // below the attempt timeout
}

TEST_F(ClientNetworkTest, AStreamThatFellSilentIsOpenedOnAnotherConnection) {
  leader_.on_subscribe = [](const v1::SubscribeRequest& request, FakeStream& stream) {
    const int64_t from = request.resume_from().offset();
    stream.SendHello(request.resume_from(), false, /*bookmark_ms=*/10);
    stream.SendCommit(from, At(from + 1, 1), {v1::MetadataRecord()});
    stream.WaitForCancel();
    return grpc::Status::OK;
  };
  Forwarder nat({leader_.endpoint()});
  testing::RecordingListener listener;
  MetadataWatcherOptions options;
  options.resume_from = At(10, 1);
  options.min_silence = milliseconds(100);
  // This exceeds the test's time limit, so the first stream after the outage must succeed.
  options.hello_timeout = std::chrono::minutes(5);
  MetadataWatcher watcher(std::make_shared<Endpoints>(std::vector<std::string>{nat.endpoint()}),
                          options, listener);
  watcher.Start();
  ASSERT_TRUE(Eventually([&] { return watcher.status().counters.commits >= 1; }));
  nat.Forget();
  const int64_t before = watcher.status().counters.commits;
  EXPECT_TRUE(Eventually([&] { return watcher.status().counters.commits > before; }));
  watcher.Stop();
}

TEST_F(ClientNetworkTest, FollowsAHintToWhereThatNodeAnsweredAndNotToItsName) {
  FakeController stranger;  // another cluster's controller, at the advertised address
  Lead(stranger);
  FakeController followers[2];
  for (int i = 0; i < 2; ++i) {
    followers[i].on_put = [&, i](const auto&, auto&) {
      return NotController(stranger.endpoint(), i == 0 ? 1 : 3);
    };
  }
  ControllerClient client =
      ClientOf({followers[0].endpoint(), followers[1].endpoint(), leader_.endpoint()});
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Put(client), "");
  }
  client.endpoints()->Avoid(leader_.endpoint());
  EXPECT_EQ(Put(client), "") << "from a follower straight to the leader";
  EXPECT_EQ(followers[0].call_count() + followers[1].call_count(), 3);
  EXPECT_EQ(leader_.call_count(), 4);
  EXPECT_EQ(stranger.call_count(), 0);
}

TEST_F(ClientNetworkTest, FindsTheLeaderBehindANameThatAllControllersShare) {
  FakeController follower;
  follower.on_put = [&](const auto&, auto&) { return NotController(kUnknownName, 1); };
  Forwarder balancer({follower.endpoint(), follower.endpoint(), leader_.endpoint()});
  ControllerClient client = ClientOf({balancer.endpoint()});
  EXPECT_EQ(Put(client), "");
}

// Sets an environment variable for the lifetime of this object.
class ScopedProxy {
 public:
  explicit ScopedProxy(const Forwarder& proxy) {
    setenv("http_proxy", ("http://" + proxy.endpoint()).c_str(), /*replace=*/1);
  }
  ~ScopedProxy() { unsetenv("http_proxy"); }
};

TEST_F(ClientNetworkTest, GoesToLoopbackPastAnyProxy) {
  Forwarder proxy({leader_.endpoint()}, Forwarder::Kind::kHttpProxy);
  const ScopedProxy scoped(proxy);
  const std::string port = leader_.endpoint().substr(leader_.endpoint().rfind(':'));
  for (const std::string host : {"127.0.0.1", "localhost", "LocalHost", "[::ffff:127.0.0.1]"}) {
    ControllerClient client = ClientOf({host + port});
    EXPECT_EQ(Put(client), "") << host;
  }
  leader_.Stop();
  ControllerClient client = ClientOf({leader_.endpoint()});
  EXPECT_NE(Put(client, milliseconds(300)), "") << "nor when nobody is there";
  EXPECT_EQ(proxy.connection_count(), 0);
}

TEST_F(ClientNetworkTest, UsesTheProxyWhereThereIsNoDirectWay) {
  Forwarder proxy({leader_.endpoint()}, Forwarder::Kind::kHttpProxy);
  const ScopedProxy scoped(proxy);
  ControllerClient client = ClientOf({kUnknownName});
  EXPECT_EQ(Put(client), "");
  EXPECT_EQ(Put(client), "");
  EXPECT_EQ(proxy.asked_for(), kUnknownName);
  EXPECT_EQ(proxy.connection_count(), 1);
}

// Returns a non-loopback address of this machine, or an empty string if it has none.
std::string OwnAddress() {
  ifaddrs* all = nullptr;
  std::string found;
  if (getifaddrs(&all) != 0) {
    return found;
  }
  for (const ifaddrs* item = all; item != nullptr; item = item->ifa_next) {
    if (item->ifa_addr == nullptr || item->ifa_addr->sa_family != AF_INET) {
      continue;
    }
    char text[INET_ADDRSTRLEN] = {};
    inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(item->ifa_addr)->sin_addr, text,
              sizeof(text));
    found = std::string(text).starts_with("127.") ? found : text;
  }
  freeifaddrs(all);
  return found;
}

TEST_F(ClientNetworkTest, TriesTheDirectWayBeforeTheProxy) {
  const std::string address = OwnAddress();
  if (address.empty()) {
    GTEST_SKIP() << "this machine has no address but loopback";
  }
  FakeController elsewhere(address);
  Lead(elsewhere);
  Forwarder proxy({elsewhere.endpoint()}, Forwarder::Kind::kHttpProxy);
  const ScopedProxy scoped(proxy);
  ControllerClient client = ClientOf({elsewhere.endpoint()});
  EXPECT_EQ(Put(client), "");
  EXPECT_EQ(proxy.connection_count(), 0);
}

TEST(EndpointsTest, LooksForANodeWhereItAnsweredThenWhereNobodyDid) {
  Endpoints endpoints({"a:1", "b:1", "c:1"});
  EXPECT_EQ(endpoints.Locate(2, "b:1"), "b:1") << "configured";
  EXPECT_EQ(endpoints.Locate(2, "x:1"), "a:1") << "nobody has answered there";
  endpoints.OnAnswer("a:1", 1);
  EXPECT_EQ(endpoints.Locate(2, "x:1"), "b:1");
  EXPECT_EQ(endpoints.Locate(2, "a:1"), "b:1") << "node 1 is at a:1";
  endpoints.OnAnswer("b:1", -1);
  endpoints.OnAnswer("c:1", 2);
  EXPECT_EQ(endpoints.Locate(2, "x:1"), "c:1");
  EXPECT_EQ(endpoints.Locate(4, "x:1"), "x:1") << "none of the configured";
  EXPECT_EQ(endpoints.Locate(4, "c:1"), "") << "node 2 is at c:1";
  endpoints.OnAnswer("c:1", 4);
  EXPECT_EQ(endpoints.Locate(4, "x:1"), "c:1") << "another took its place";
  EXPECT_EQ(endpoints.Locate(-1, "x:1"), "x:1");
}

TEST(TimePointTest, ATimeOfTheWallClockIsConvertedWhenItIsGiven) {
  const TimePoint time = std::chrono::system_clock::now() + std::chrono::minutes(1);
  const auto left = time - std::chrono::steady_clock::now();
  EXPECT_GT(left, std::chrono::seconds(50));
  EXPECT_LE(left, std::chrono::seconds(61));
  EXPECT_EQ(ToGrpcTime(TimePoint::max()).tv_sec, gpr_inf_future(GPR_CLOCK_MONOTONIC).tv_sec);
  EXPECT_EQ(ToGrpcTime(time).clock_type, GPR_CLOCK_MONOTONIC);
}

TEST(CallTimerTest, EndsCallsInTheOrderOfTheirTimes) {
  FakeController server;
  server.on_get = [](const auto&, auto&) { return grpc::Status::OK; };
  Endpoints endpoints({server.endpoint()});
  const auto channel = endpoints.Connect(server.endpoint(), TimePoint::max());
  v1::EntryService::Stub stub(channel);
  CallTimer timer;
  grpc::ClientContext late;
  const CallTimer::Limit late_limit(timer, late, TimePoint::Steady::now() + std::chrono::hours(1));
  grpc::ClientContext early;
  const CallTimer::Limit early_limit(timer, early, TimePoint::Steady::now() + milliseconds(20));
  ASSERT_TRUE(Eventually([&] { return early_limit.is_over(); }));
  v1::GetEntryResponse response;
  EXPECT_EQ(stub.Get(&early, {}, &response).error_code(), grpc::StatusCode::CANCELLED);
  EXPECT_FALSE(late_limit.is_over());
  EXPECT_TRUE(stub.Get(&late, {}, &response).ok());
}

}  // namespace
}  // namespace kvorum::client
