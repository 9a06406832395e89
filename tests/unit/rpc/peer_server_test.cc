// Tests both ends of the controllers' own transport over real sockets, with and without TLS.

#include "server/rpc/peer/peer_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <csignal>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/raft.pb.h"
#include "server/rpc/peer/peer_calls.h"
#include "tests/unit/rpc/peer_security_fixture.h"

namespace kvorum::rpc {
namespace {

using ::testing::HasSubstr;

// Controller 1 serves two methods. "/echo" checks the caller and returns the request, and "/hold"
// leaves the reply to the test.
class PeerServerTest : public PeerSecurityTest {
 protected:
  using Message = v1::RaftRequestHeader;
  using Outcome = absl::StatusOr<Message>;

  static void SetUpTestSuite() { std::ignore = std::signal(SIGPIPE, SIG_IGN); }
  ~PeerServerTest() override { server_.reset(); }

  void Serve(SecuritySettings settings) {
    server_.reset();
    const auto security = server_security_ = Open(std::move(settings));
    peers_ =
        std::make_unique<PeerServer>(server_loop_, methods_, security, ListenerKind::kControllers);
    ListeningServer::Options options = ControllerListener({.controller = "127.0.0.1:0"}, security);
    options.peer = [this](int fd, bool is_tls) {
      ++connections_;
      peers_->Adopt(fd, is_tls);
    };
    service_ = std::make_unique<ClusterServiceImpl>(
        host_, options.kind, security,
        [](const Caller*, std::string_view) { return absl::OkStatus(); });
    grpc::ServerBuilder builder;
    builder.RegisterService(service_.get());
    server_ = ListeningServer::Start(builder, options).value();
  }

  void CallAs(SecuritySettings settings,
              PeerCalls::Services services = PeerCalls::Services::kRaft) {
    calls_ = std::make_unique<PeerCalls>(
        client_loop_, Open(std::move(settings)), services,
        [](const std::string&, uint16_t port) { return ResolveHost("127.0.0.1", port); });
  }
  SecuritySettings Named(const std::string& name) const {
    return SettingsOf(authority_.Give(name));
  }

  std::future<Outcome> Start(std::string_view path, size_t bytes = 1) {
    Message request;
    request.mutable_sender()->set_node_id(2);
    request.set_cluster_id(std::string(bytes, 'x'));
    const auto outcome = std::make_shared<std::promise<Outcome>>();
    calls_->Call<Message>({{callee_, Uuid()}, {host_name_, static_cast<uint16_t>(server_->port())}},
                          path, request, std::chrono::seconds(30),
                          [outcome](Outcome response, const SocketAddresses&) {
                            outcome->set_value(std::move(response));
                          });
    client_loop_.Flush();
    return outcome->get_future();
  }
  absl::Status Echo() { return Start("/echo").get().status(); }
  std::string EchoError() { return std::string(Echo().message()); }

  NodeId callee_{1};
  std::string host_name_ = "127.0.0.1";
  std::atomic<int> connections_ = 0;
  std::atomic<int> requests_ = 0;
  std::promise<RaftService::Reply> held_;
  std::shared_ptr<Security> server_security_;
  const std::vector<RaftService::Method> methods_ = {
      {"/echo",
       [this](const Evidence& caller, std::string_view request, const RaftService::Reply& reply) {
         ++requests_;
         const absl::Status status = server_security_->CheckCaller(caller, NodeId(2));
         status.ok() ? reply(std::string(request)) : reply(status);
       }},
      {"/hold", [this](const Evidence&, std::string_view, RaftService::Reply reply) {
         held_.set_value(std::move(reply));
       }}};
  http::SharedLoop server_loop_{"server"};
  http::SharedLoop client_loop_{"client"};
  std::unique_ptr<PeerServer> peers_;
  std::unique_ptr<PeerCalls> calls_;
};

TEST_F(PeerServerTest, CarriesMessagesUpToTheLimitOnOneConnection) {
  for (const bool uses_tls : {false, true}) {
    Serve(uses_tls ? Named("controller-1") : SecuritySettings());
    CallAs(uses_tls ? Named("controller-2") : SecuritySettings());
    connections_ = 0;
    const std::vector<size_t> sizes = {0, 15 << 20, 1, 16'380, 300'000};
    std::vector<std::future<Outcome>> open;
    open.reserve(sizes.size());
    for (const size_t size : sizes) {
      open.push_back(Start("/echo", size));
    }
    for (size_t i = 0; i < sizes.size(); ++i) {
      const Outcome outcome = open[i].get();
      ASSERT_TRUE(outcome.ok()) << outcome.status();
      EXPECT_TRUE(outcome->cluster_id() == std::string(sizes[i], 'x'));
    }
    EXPECT_TRUE(absl::IsResourceExhausted(Start("/echo", kMaxPeerMessageBytes).get().status()));
    EXPECT_TRUE(absl::IsUnimplemented(Start("/other").get().status()));
    EXPECT_EQ(Echo(), absl::OkStatus());
    EXPECT_EQ(connections_, 1);
  }
}

TEST_F(PeerServerTest, OtherConnectionsReachTheOtherServices) {
  Serve(Named("controller-1"));
  CallAs(Named("controller-2"), PeerCalls::Services::kOthers);
  EXPECT_TRUE(absl::IsUnimplemented(Echo()));
  EXPECT_EQ(connections_, 0);
}

TEST_F(PeerServerTest, AnotherThreadAnswersAnOpenCallDuringTheShutdown) {
  Serve({});
  CallAs({});
  std::future<Outcome> outcome = Start("/hold");
  const RaftService::Reply reply = held_.get_future().get();
  auto stopped = std::async(std::launch::async, [this] {
    peers_->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(2));
  });
  reply(std::string());
  server_loop_.Flush();
  EXPECT_EQ(outcome.get().status(), absl::OkStatus());
}

TEST_F(PeerServerTest, AReplyAfterTheConnectionHasEndedIsDropped) {
  Serve({});
  CallAs({});
  std::future<Outcome> outcome = Start("/hold");
  const RaftService::Reply reply = held_.get_future().get();
  peers_.reset();
  EXPECT_TRUE(absl::IsUnavailable(outcome.get().status()));
  reply(std::string());
  server_loop_.Flush();
}

TEST_F(PeerServerTest, OnlyTheNamedControllerMayCall) {
  Serve(Named("controller-1"));
  for (const std::string name : {"alice", "controller-3"}) {
    CallAs(Named(name));
    const absl::Status status = Echo();
    EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr("User:" + name));
  }
}

TEST_F(PeerServerTest, RefusesPlaintextAndTheCertificatesOfOtherAuthorities) {
  const testing::TestAuthority other(directory_.path() + "/other");
  const std::string stranger = other.Give("controller-2");
  ASSERT_EQ(tls::SaveText(
                stranger + "/ca.crt",
                other.authority().certificate_pem + authority_.authority().certificate_pem, false),
            "");
  Serve(Named("controller-1"));
  for (const SecuritySettings& settings : {SecuritySettings(), SettingsOf(stranger)}) {
    CallAs(settings);
    EXPECT_TRUE(absl::IsUnavailable(Echo()));
  }
  EXPECT_EQ(requests_, 0);
}

TEST_F(PeerServerTest, SendsNothingToAServerThatIsNotAControllerOfThatHost) {
  const testing::TestAuthority other(directory_.path() + "/other");
  CallAs(Named("controller-2"));
  Serve(SettingsOf(other.Give("controller-1")));
  EXPECT_THAT(EchoError(), HasSubstr("certificate is refused"));
  Serve(Named("alice"));
  EXPECT_THAT(EchoError(), HasSubstr("User:alice is not a controller"));
  Serve({});
  EXPECT_TRUE(absl::IsUnavailable(Echo()));
  Serve(Named("controller-1"));
  host_name_ = "c1.example.com";
  EXPECT_THAT(EchoError(), HasSubstr("does not name c1.example.com"));
  EXPECT_EQ(requests_, 0);
}

TEST_F(PeerServerTest, DiscardsTheResponseOfAnotherController) {
  Serve(Named("controller-3"));
  CallAs(Named("controller-2"));
  EXPECT_THAT(EchoError(), HasSubstr("may not act as node 1"));
}

TEST_F(PeerServerTest, ARefusingServerGetsFewerHandshakesThanCalls) {
  Serve(Named("alice"));
  CallAs(Named("controller-2"));
  int calls = 0;
  for (; connections_ < 6; ++calls) {
    ASSERT_TRUE(absl::IsUnavailable(Echo()));
  }
  EXPECT_GT(calls, 12);
}

}  // namespace
}  // namespace kvorum::rpc
