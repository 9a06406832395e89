#include "server/rpc/peer/peer_client.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "kvorum/v1/raft.grpc.pb.h"
#include "server/base/log.h"
#include "server/net/http/server.h"
#include "server/rpc/peer/peer_target.h"
#include "server/rpc/peer/raft_codec.h"
#include "server/runtime/clock.h"
#include "tests/unit/rpc/far_link.h"

namespace kvorum::rpc {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kRequestTimeout = seconds(4);

// A controller that grants every vote, and answers each fetch with its round.
class Granter final : public v1::RaftService::Service {
 public:
  // Listens on a free port if `port` is 0.
  explicit Granter(const std::string& address, int port = 0) {
    grpc::ServerBuilder builder;
    builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
    builder.AddListeningPort(fmt::format("{}:{}", address, port), grpc::InsecureServerCredentials(),
                             &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~Granter() override { Kill(); }

  void Kill() { server_->Shutdown(std::chrono::system_clock::now()); }
  uint16_t port() const { return static_cast<uint16_t>(port_); }

  grpc::Status Vote(grpc::ServerContext* context, const v1::VoteRequest*,
                    v1::VoteResponse* response) override {
    NoteConnection(*context);
    raft::VoteResponse granted;
    granted.vote_granted = true;
    Encode(granted, *response);
    return grpc::Status::OK;
  }

  grpc::Status Fetch(grpc::ServerContext* context, const v1::FetchRequest* request,
                     v1::FetchResponse* response) override {
    if (is_silent) {
      while (!context->IsCancelled()) {
        ::poll(nullptr, 0, 1);
      }
      ++cancelled;
    }
    Encode(raft::FetchResponse{.round = request->round()}, *response);
    return grpc::Status::OK;
  }

  grpc::Status ForwardWrites(grpc::ServerContext* context, const v1::ForwardWritesRequest*,
                             v1::ForwardWritesResponse*) override {
    NoteConnection(*context);
    return grpc::Status::OK;
  }

  // Returns the number of connections that have carried a vote or a write.
  size_t connections() const {
    const std::lock_guard lock(mutex_);
    return sources_.size();
  }

  std::atomic<bool> is_silent = false;
  std::atomic<int> cancelled = 0;

 private:
  void NoteConnection(const grpc::ServerContext& context) {
    const std::lock_guard lock(mutex_);
    sources_.insert(context.peer());
  }

  mutable std::mutex mutex_;
  std::set<std::string> sources_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

// A port on 127.0.0.1 that completes one TCP handshake, ignores later ones, and never sends.
class SilentPort {
 public:
  SilentPort() {
    address_ = ParseNumeric("127.0.0.1", 0).value();
    EXPECT_EQ(::bind(fd_, address_.get(), address_.size), 0);
    EXPECT_EQ(::listen(fd_, 0), 0);
    ::getsockname(fd_, reinterpret_cast<sockaddr*>(&address_.storage), &address_.size);
  }
  ~SilentPort() { ::close(fd_); }
  SilentPort(const SilentPort&) = delete;
  SilentPort& operator=(const SilentPort&) = delete;

  const SocketAddress& address() const { return address_; }

 private:
  const int fd_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  SocketAddress address_;
};

// A proxy on 127.0.0.1 that answers every request with one HTTP status.
class RefusingProxy final : private http::Handler {
 public:
  explicit RefusingProxy(int status) : status_(status) {
    EXPECT_EQ(server_.Listen("127.0.0.1:0", *this), absl::OkStatus());
    server_.Post([this] { server_.Serve({{}}); });
  }

  uint16_t port() const { return server_.port(); }

 private:
  std::unique_ptr<http::Exchange> Open(const http::Request&, http::Response& response) override {
    http::SendText(response, status_, "refused");
    return nullptr;
  }

  const int status_;
  http::Server server_{{.name = "proxy"}};
};

// Shared with look-ups, which may outlive a test.
using Flag = std::shared_ptr<std::atomic<bool>>;

using Outcome = std::variant<raft::RaftResponse, raft::SendFailure>;

bool IsAnswer(const Outcome& outcome) {
  return std::holds_alternative<raft::RaftResponse>(outcome);
}

// Requests a vote from one peer and waits for the result.
class Asker final : private PeerResponses {
 public:
  explicit Asker(HostLookup::Resolver resolver)
      : client_(loop_, *this, Security::None(), std::move(resolver)) {}
  ~Asker() override { client_.Stop(); }

  Outcome Ask(const raft::PeerAddress& address, raft::RaftRequest request = raft::VoteRequest(),
              Duration timeout = kRequestTimeout) {
    std::future<Outcome> outcome;
    {
      const std::lock_guard lock(mutex_);
      outcome_ = {};
      outcome = outcome_.get_future();
    }
    raft::SendRequest send;
    send.id = raft::CorrelationId{++asked_};
    send.to = {{NodeId(2), Uuid()}, address};
    send.request = std::move(request);
    send.timeout = timeout;
    client_.Send(std::move(send));
    loop_.Flush();
    return outcome.get();
  }

  absl::Status Forward(const raft::PeerAddress& address) {
    const auto status = std::make_shared<std::promise<absl::Status>>();
    client_.SendWrites({{NodeId(2), Uuid()}, address}, std::make_shared<v1::ForwardWritesRequest>(),
                       [status](const auto& response) { status->set_value(response.status()); });
    loop_.Flush();
    return status->get_future().get();
  }

  // Retries until the peer responds. Returns false if `limit` passes first.
  bool AskUntilAnswered(const raft::PeerAddress& address, milliseconds limit) {
    const auto deadline = std::chrono::steady_clock::now() + limit;
    while (std::chrono::steady_clock::now() < deadline) {
      if (IsAnswer(Ask(address))) {
        return true;
      }
    }
    return false;
  }

 private:
  void OnRaftResponse(NodeId, raft::CorrelationId, raft::RaftResponse response) override {
    const std::lock_guard lock(mutex_);
    outcome_.set_value(std::move(response));
  }
  void OnSendFailure(NodeId, raft::CorrelationId, raft::SendFailure failure) override {
    const std::lock_guard lock(mutex_);
    outcome_.set_value(failure);
  }

  std::mutex mutex_;
  std::promise<Outcome> outcome_;
  uint64_t asked_ = 0;
  http::SharedLoop loop_{"test"};
  PeerClient client_;
};

SocketAddresses At(const std::string& address, uint16_t port) {
  return {ParseNumeric(address, port).value()};
}

TEST(PeerClientTest, PeerWhoseNameHasANewAddressIsFoundThere) {
  const Granter peer("127.0.0.3");
  const Flag has_moved = std::make_shared<std::atomic<bool>>(false);
  Asker asker([has_moved](const std::string&, uint16_t port) {
    return At(*has_moved ? "127.0.0.3" : "127.0.0.2", port);
  });
  const raft::PeerAddress address{"peer", peer.port()};
  EXPECT_EQ(std::get<raft::SendFailure>(asker.Ask(address)), raft::SendFailure::kRefused);
  *has_moved = true;
  EXPECT_TRUE(asker.AskUntilAnswered(address, seconds(5)));
}

TEST(PeerClientTest, PeerWhoseNameWasMissingIsFound) {
  const Granter peer("127.0.0.1");
  const Flag is_missing = std::make_shared<std::atomic<bool>>(true);
  Asker asker([is_missing](const std::string&, uint16_t port) {
    return *is_missing ? SocketAddresses() : At("127.0.0.1", port);
  });
  const raft::PeerAddress address{"peer", peer.port()};
  EXPECT_EQ(std::get<raft::SendFailure>(asker.Ask(address)), raft::SendFailure::kOther);
  *is_missing = false;
  EXPECT_TRUE(asker.AskUntilAnswered(address, seconds(5)));
}

TEST(PeerClientTest, TriesTheNextAddressOfAName) {
  const Granter peer("127.0.0.3");
  Asker asker([](const std::string&, uint16_t port) {
    return SocketAddresses{At("127.0.0.2", port)[0], At("127.0.0.3", port)[0]};
  });
  EXPECT_TRUE(IsAnswer(asker.Ask({"peer", peer.port()})));
}

SocketAddress Local(uint16_t port) { return At("127.0.0.1", port)[0]; }

// Returns a resolver that finds these addresses, each with its own port.
HostLookup::Resolver Finding(SocketAddresses found) {
  return [found = std::move(found)](const std::string&, uint16_t) { return found; };
}

TEST(PeerClientTest, PassesAnAddressThatAcceptsAndCloses) {
  const Granter peer("127.0.0.1");
  const FarLink without_backend(/*target=*/0, milliseconds(0));
  Asker asker(Finding({Local(without_backend.port()), Local(peer.port())}));
  EXPECT_TRUE(IsAnswer(asker.Ask({"peer", 1})));
}

TEST(PeerClientTest, PassesSilentAddresses) {
  const Granter peer("127.0.0.1");
  const SilentPort silent;
  Asker asker(Finding({silent.address(), silent.address(), Local(peer.port())}));
  EXPECT_TRUE(IsAnswer(asker.Ask({"peer", 1})));
}

TEST(PeerClientTest, ALibraryChannelPassesClosingAndSilentAddresses) {
  const Granter peer("127.0.0.1");
  const FarLink without_backend(/*target=*/0, milliseconds(0));
  const RefusingProxy bad_gateway(502);
  const SilentPort silent;
  const auto stub = v1::RaftService::NewStub(
      ConnectToPeer({"peer", 1},
                    {Local(without_backend.port()), Local(bad_gateway.port()), silent.address(),
                     silent.address(), Local(peer.port())},
                    ReadSteadyTime() + kRequestTimeout, *Security::None()));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kRequestTimeout);
  v1::VoteResponse response;
  EXPECT_TRUE(stub->Vote(&context, {}, &response).ok());
}

TEST(PeerClientTest, LeavesAProxyThatOnlyReportsABadGateway) {
  const Granter peer("127.0.0.1");
  const RefusingProxy proxy(502);
  Asker asker(Finding({Local(proxy.port()), Local(peer.port())}));
  EXPECT_TRUE(asker.AskUntilAnswered({"peer", 1}, seconds(30)));
}

TEST(PeerClientTest, KeepsAConnectionWhoseAddressTheNameStillHas) {
  Granter peer("127.0.0.1");
  const auto lookups = std::make_shared<std::atomic<int>>(0);
  Asker asker([lookups](const std::string&, uint16_t port) {
    return SocketAddresses{Local(port), At(fmt::format("127.0.1.{}", ++*lookups), port)[0]};
  });
  const raft::PeerAddress address{"peer", peer.port()};
  peer.is_silent = true;
  while (*lookups < 3) {  // a timeout causes a lookup
    ASSERT_TRUE(IsAnswer(asker.Ask(address)));
    ASSERT_FALSE(IsAnswer(asker.Ask(address, raft::FetchRequest(), milliseconds(100))));
  }
  EXPECT_EQ(peer.connections(), 1U);
}

TEST(PeerClientTest, ForwardedWritesHaveTheirOwnConnection) {
  const Granter peer("127.0.0.1");
  Asker asker(&ResolveHost);
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(IsAnswer(asker.Ask({"127.0.0.1", peer.port()})));
    ASSERT_EQ(asker.Forward({"127.0.0.1", peer.port()}), absl::OkStatus());
  }
  EXPECT_EQ(peer.connections(), 2U);
}

TEST(PeerClientTest, LogsTheRefusalsOfProxies) {
  const RefusingProxy forbidding(403);
  const RefusingProxy limiting(413);
  Asker asker(&ResolveHost);
  EXPECT_EQ(asker.Forward({"127.0.0.1", forbidding.port()}).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(asker.Forward({"127.0.0.1", limiting.port()}).code(), absl::StatusCode::kOutOfRange);
  for (const char* status : {"403", "413"}) {
    EXPECT_THAT(RecentLog(/*max_bytes=*/10'000),
                ::testing::ContainsRegex(fmt::format("ForwardWrites[^\n]* status {}", status)));
  }
}

TEST(PeerClientTest, ANameThatDisappearsKeepsItsAddress) {
  std::optional<Granter> peer("127.0.0.1");
  const auto lookups = std::make_shared<std::atomic<int>>(0);
  Asker asker([lookups](const std::string&, uint16_t port) {
    return ++*lookups > 1 ? SocketAddresses() : At("127.0.0.1", port);
  });
  const raft::PeerAddress address{"peer", peer->port()};
  ASSERT_TRUE(IsAnswer(asker.Ask(address)));
  peer.reset();
  while (*lookups < 3) {
    ASSERT_FALSE(IsAnswer(asker.Ask(address)));
  }
  peer.emplace("127.0.0.1", address.port);
  EXPECT_TRUE(IsAnswer(asker.Ask(address)));
}

TEST(PeerClientTest, LeavesASilentPeerWhoseNameHasMoved) {
  Granter old("127.0.0.2");
  const Granter moved("127.0.0.3", old.port());
  const Flag has_moved = std::make_shared<std::atomic<bool>>(false);
  Asker asker([has_moved](const std::string&, uint16_t port) {
    return At(*has_moved ? "127.0.0.3" : "127.0.0.2", port);
  });
  const raft::PeerAddress address{"peer", old.port()};
  ASSERT_TRUE(IsAnswer(asker.Ask(address)));
  old.is_silent = *has_moved = true;
  int failures = 0;
  while (!IsAnswer(asker.Ask(address, raft::FetchRequest(), milliseconds(300)))) {
    ASSERT_LT(++failures, 10);  // well before the connection counts as stale
  }
}

TEST(PeerClientTest, SilentNameServerDoesNotDelayTheNewsOfARefusal) {
  Granter peer("127.0.0.1");
  std::promise<void> late;
  const Flag is_silent = std::make_shared<std::atomic<bool>>(false);
  Asker asker([is_silent, answered = late.get_future().share()](const std::string&, uint16_t port) {
    if (*is_silent) {
      answered.wait();
    }
    return At("127.0.0.1", port);
  });
  const raft::PeerAddress address{"peer", peer.port()};
  ASSERT_TRUE(IsAnswer(asker.Ask(address)));
  *is_silent = true;
  peer.Kill();
  for (int i = 0; i < 3; ++i) {  // the first failure starts a look-up that never completes
    EXPECT_EQ(std::get<raft::SendFailure>(asker.Ask(address)), raft::SendFailure::kRefused);
  }
  late.set_value();
}

// Fetches without a pause for `time`, or until one fails.
std::optional<raft::SendFailure> FetchFor(Asker& asker, const Granter& peer, Duration time) {
  const auto end = std::chrono::steady_clock::now() + time;
  for (uint64_t round = 1; std::chrono::steady_clock::now() < end; ++round) {
    const Outcome outcome =
        asker.Ask({"127.0.0.1", peer.port()},
                  raft::FetchRequest{.max_wait_ms = 500, .round = round}, seconds(1));
    if (!IsAnswer(outcome)) {
      return std::get<raft::SendFailure>(outcome);
    }
    EXPECT_EQ(std::get<raft::FetchResponse>(std::get<raft::RaftResponse>(outcome)).round, round);
  }
  return std::nullopt;
}

TEST(PeerClientTest, FetchesInARowOutlastTheirTimeoutAndReportADeath) {
  Granter peer("127.0.0.1");
  Asker asker(&ResolveHost);
  EXPECT_EQ(FetchFor(asker, peer, milliseconds(1500)), std::nullopt);  // longer than a timeout
  peer.Kill();
  EXPECT_NE(FetchFor(asker, peer, seconds(5)), std::nullopt);
  EXPECT_EQ(FetchFor(asker, peer, seconds(5)), raft::SendFailure::kRefused);
}

TEST(PeerClientTest, AFetchWithoutAResponseTimesOutAndIsCancelled) {
  Granter peer("127.0.0.1");
  peer.is_silent = true;
  Asker asker(&ResolveHost);
  EXPECT_EQ(FetchFor(asker, peer, seconds(5)), raft::SendFailure::kOther);
  peer.is_silent = false;
  while (peer.cancelled == 0) {
    ASSERT_EQ(FetchFor(asker, peer, milliseconds(1)), std::nullopt);
  }
}

TEST(PeerClientTest, PeerAQuarterOfASecondAwayAnswers) {
  const Granter peer("127.0.0.1");
  const FarLink link(peer.port(), milliseconds(250));
  Asker asker(&ResolveHost);
  EXPECT_TRUE(IsAnswer(asker.Ask({"127.0.0.1", link.port()})));
}

}  // namespace
}  // namespace kvorum::rpc
