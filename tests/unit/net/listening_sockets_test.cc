#include "server/net/listening_sockets.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

namespace kvorum {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::SizeIs;

constexpr char kListener[] = "client-listener";

// Returns true if a connection to `host` succeeds.
bool CanConnect(const std::string& host, uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* address = nullptr;
  if (::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &address) != 0) {
    return false;
  }
  const int fd = ::socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool connected = ::connect(fd, address->ai_addr, address->ai_addrlen) == 0;
  ::close(fd);
  ::freeaddrinfo(address);
  return connected;
}

bool HasIpv6() {
  const auto sockets = ListeningSockets::Open(kListener, "[::1]:0");
  return sockets.ok();
}

TEST(ListeningSocketsTest, EitherWildcardIsEveryAddressOfBothFamilies) {
  for (const std::string address : {"0.0.0.0:0", "[::]:0"}) {
    const auto sockets = ListeningSockets::Open(kListener, address);
    ASSERT_TRUE(sockets.ok()) << sockets.status();
    EXPECT_TRUE(CanConnect("127.0.0.1", sockets->port())) << address;
    EXPECT_EQ(CanConnect("::1", sockets->port()), HasIpv6()) << address;
  }
}

TEST(ListeningSocketsTest, AnAddressIsThatAddressAlone) {
  const auto sockets = ListeningSockets::Open(kListener, "127.0.0.1:0");
  ASSERT_TRUE(sockets.ok()) << sockets.status();
  EXPECT_THAT(sockets->fds(), SizeIs(1));
  EXPECT_TRUE(CanConnect("127.0.0.1", sockets->port()));
  EXPECT_FALSE(CanConnect("127.0.0.2", sockets->port()));
  EXPECT_FALSE(CanConnect("::1", sockets->port()));
}

TEST(ListeningSocketsTest, ANameIsAllItsAddressesOnOnePort) {
  const auto sockets = ListeningSockets::Open(kListener, "localhost:0");
  ASSERT_TRUE(sockets.ok()) << sockets.status();
  EXPECT_NE(sockets->port(), 0);
  EXPECT_TRUE(CanConnect("127.0.0.1", sockets->port()) || CanConnect("::1", sockets->port()));
}

TEST(ListeningSocketsTest, SaysWhatIsWrongWithAnAddress) {
  const auto first = ListeningSockets::Open(kListener, "127.0.0.1:0");
  ASSERT_TRUE(first.ok()) << first.status();
  const std::string address = "127.0.0.1:" + std::to_string(first->port());
  const auto taken = ListeningSockets::Open(kListener, address);
  EXPECT_EQ(taken.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(taken.status().message()),
              AllOf(HasSubstr(kListener), HasSubstr(address), HasSubstr("another process")));
  const auto foreign = ListeningSockets::Open(kListener, "192.0.2.1:0");
  EXPECT_THAT(std::string(foreign.status().message()), HasSubstr("not an address of this"));
  const auto unknown = ListeningSockets::Open(kListener, "name.invalid:0");
  EXPECT_THAT(std::string(unknown.status().message()), HasSubstr("name.invalid"));
}

TEST(ListeningSocketsTest, ThePortIsFreeAgainOnceTheyAreGone) {
  std::string address;
  {
    auto sockets = ListeningSockets::Open(kListener, "127.0.0.1:0");
    ASSERT_TRUE(sockets.ok()) << sockets.status();
    address = "127.0.0.1:" + std::to_string(sockets->port());
    const ListeningSockets moved = *std::move(sockets);
    EXPECT_FALSE(ListeningSockets::Open(kListener, address).ok());
  }
  EXPECT_TRUE(ListeningSockets::Open(kListener, address).ok());
}

}  // namespace
}  // namespace kvorum
