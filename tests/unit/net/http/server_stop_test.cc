#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <future>
#include <latch>
#include <memory>
#include <thread>

#include "server/net/http/server.h"

namespace kvorum::http {
namespace {

class EmptyHandler final : public Handler {
 public:
  std::unique_ptr<Exchange> Open(const Request& /*request*/, Response& response) override {
    SendText(response, 200, "");
    return nullptr;
  }
};

// Stops at the first refusal, because another test can then take the port.
void ConnectRepeatedly(uint16_t port, std::latch& has_begun) {
  const sockaddr_in address{
      .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  bool is_accepted = true;
  for (int i = 0; i < 100 && is_accepted; ++i) {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    is_accepted = ::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
    ::close(fd);
    if (i == 0) {
      has_begun.count_down();
    }
  }
}

// A controller replaces such a server when its cluster is created, while probes keep arriving.
TEST(ServerStopTest, AnEvictingServerStopsWhileConnectionsArrive) {
  for (int round = 0; round < 30; ++round) {
    EmptyHandler handler;
    Server server({.name = "test", .evicts = true, .limits = {.shutdown = Duration::zero()}});
    ASSERT_TRUE(server.Listen("127.0.0.1:0", handler).ok());
    server.Post([&] { server.Serve({Server::Port()}); });
    std::latch has_begun(1);
    const std::jthread probes([&] { ConnectRepeatedly(server.port(), has_begun); });
    has_begun.wait();
    const std::future<void> stop = std::async(std::launch::async, [&] { server.Stop(); });
    if (stop.wait_for(std::chrono::minutes(1)) != std::future_status::ready) {
      ADD_FAILURE() << "the server has not stopped in round " << round;
      std::abort();  // its threads cannot be joined
    }
  }
}

}  // namespace
}  // namespace kvorum::http
