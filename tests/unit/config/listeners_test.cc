#include "server/config/listeners.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/net/listening_sockets.h"

namespace kvorum {
namespace {

// Returns true if no socket has `port`, so that the kernel may assign it to any process.
bool IsUnbound(uint16_t port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  EXPECT_GE(fd, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  const bool was_unbound = ::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0;
  ::close(fd);
  return was_unbound;
}

TEST(ListenersTest, AChosenPortIsReservedBeforeAndAfterItsListener) {
  ServerConfig config;
  config.client_listener = {"127.0.0.1", 0};
  config.controller_listener = {"0.0.0.0", 0};
  config.http_listener = HostPort{"localhost", 0};
  config = WithFreePorts(config);

  for (const auto& [name, address] : ListenersIn(config)) {
    EXPECT_FALSE(IsUnbound(address->port)) << name;
    EXPECT_EQ(ListeningSockets::Open(name, address->ToString()).status(), absl::OkStatus());
    EXPECT_FALSE(IsUnbound(address->port)) << name;
  }
}

}  // namespace
}  // namespace kvorum
