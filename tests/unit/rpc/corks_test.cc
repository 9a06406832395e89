#include "server/rpc/api/corks.h"

#include <fmt/format.h>
#include <grpcpp/grpcpp.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>

#include "gtest/gtest.h"
#include "kvorum/v1/entry.grpc.pb.h"
#include "server/net/listening_sockets.h"
#include "server/rpc/transport/transport_options.h"

namespace kvorum::rpc {
namespace {

struct SocketFinder final : v1::EntryService::Service {
  grpc::Status Get(grpc::ServerContext* context, const v1::GetEntryRequest*,
                   v1::GetEntryResponse*) override {
    found = sockets.Find(context->peer());
    return grpc::Status::OK;
  }

  ClientSockets sockets;
  std::atomic<Socket> found = kNoSocket;
};

TEST(ClientSocketsTest, FindsTheSocketByWhatGrpcCallsThePeer) {
  for (const auto& [listener, host] :
       {std::pair("127.0.0.1:0", "127.0.0.1"), {"0.0.0.0:0", "127.0.0.1"}, {"[::1]:0", "[::1]"}}) {
    if (host[0] == '[' && !ListeningSockets::Open("test", listener).ok()) {
      continue;  // a machine without IPv6
    }
    SocketFinder finder;
    std::atomic<int> accepted = -1;
    ListeningServer::Options options =
        ClientListener({.client = listener, .client_max_connections = 10}, Security::None());
    options.on_accepted = [&](int fd) { finder.sockets.Add(Socket(accepted = fd)); };
    grpc::ServerBuilder builder;
    builder.RegisterService(&finder);
    const auto server = ListeningServer::Start(builder, options).value();
    v1::EntryService::Stub stub(
        grpc::CreateCustomChannel(fmt::format("{}:{}", host, server->port()),
                                  grpc::InsecureChannelCredentials(), PeerChannelArguments()));
    grpc::ClientContext context;
    v1::GetEntryResponse response;
    ASSERT_TRUE(stub.Get(&context, {}, &response).ok()) << listener;
    EXPECT_EQ(finder.found.load(), Socket(accepted.load())) << listener;
    EXPECT_EQ(finder.sockets.Find("ipv4:127.0.0.1:1"), kNoSocket);
  }
}

// Provides one end of a connection whose other end has not been accepted yet.
class CorksTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const sockaddr_in address{.sin_family = AF_INET,
                              .sin_port = htons(listener_.port()),
                              .sin_addr = {htonl(INADDR_LOOPBACK)}};
    ASSERT_EQ(::connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
    const int on = 1;
    ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  }
  void TearDown() override { ::close(fd_); }

  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      corks_.BeforeWrite(Socket(fd_));
      ASSERT_EQ(::write(fd_, "x", 1), 1);
    }
  }
  int Unsent() const {
    int bytes = -1;
    ::ioctl(fd_, SIOCOUTQNSD, &bytes);
    return bytes;
  }
  bool IsCorked() const {
    int value = 0;
    socklen_t size = sizeof(value);
    ::getsockopt(fd_, IPPROTO_TCP, TCP_CORK, &value, &size);
    return value != 0;
  }

  const ListeningSockets listener_ = ListeningSockets::Open("test", "127.0.0.1:0").value();
  const int fd_ = ::socket(AF_INET, SOCK_STREAM, 0);
  Corks corks_;
};

TEST_F(CorksTest, HoldsAllButTheFirstWriteOfEachTurnUntilItsEnd) {
  for (int turn = 0; turn < 2; ++turn) {
    Write(1);
    EXPECT_FALSE(IsCorked());
    Write(1);
    EXPECT_TRUE(IsCorked());
    corks_.Pull();
    EXPECT_FALSE(IsCorked());
    EXPECT_EQ(Unsent(), 0);
  }
}

TEST_F(CorksTest, ALongTurnSendsMeanwhile) {
  Write(3 * Corks::kMaxHeldWrites);
  EXPECT_TRUE(IsCorked());
  EXPECT_LE(Unsent(), Corks::kMaxHeldWrites);
}

}  // namespace
}  // namespace kvorum::rpc
