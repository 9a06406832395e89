#include "server/net/connection_acceptor.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <utility>

#include "server/base/mutex.h"

namespace kvorum::rpc {
namespace {

constexpr int kPatienceMs = 10'000;

// A client's end of a connection to 127.0.0.1.
class ClientSocket {
 public:
  ClientSocket() : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {}
  explicit ClientSocket(int port) : ClientSocket() { Connect(port); }
  ~ClientSocket() { ::close(fd_); }
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  // Selects another loopback address as the source.
  void BindTo(const char* host) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = ::inet_addr(host);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  }
  void Connect(int port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int result = ::connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address));
    EXPECT_TRUE(result == 0 || errno == ECONNRESET) << errno;  // reset if already rejected
  }
  // Blocks, and returns true if the server sends a byte or false if it closes the connection.
  bool IsWelcome() {
    char byte = 0;
    return ::recv(fd_, &byte, 1, 0) == 1;
  }
  void Send(char byte) { EXPECT_EQ(::send(fd_, &byte, 1, MSG_NOSIGNAL), 1); }
  char Receive() {
    char byte = 0;
    EXPECT_EQ(::recv(fd_, &byte, 1, 0), 1);
    return byte;
  }
  bool HearsNothingFor(int ms) {
    pollfd readable{.fd = fd_, .events = POLLIN, .revents = 0};
    return ::poll(&readable, 1, ms) == 0;
  }

 private:
  const int fd_;
};

// A server that sends each connection one byte and keeps it open.
class Host {
 public:
  explicit Host(ConnectionLimits limits) {
    auto sockets = ListeningSockets::Open("test-listener", "127.0.0.1:0");
    EXPECT_TRUE(sockets.ok()) << sockets.status();
    acceptor_ = std::make_unique<ConnectionAcceptor>("test-listener", *std::move(sockets), limits,
                                                     [this](int fd) { Welcome(fd); });
  }
  ~Host() {
    acceptor_.reset();
    CloseAll();
  }
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  int port() const { return acceptor_->port(); }
  void CloseAll() {
    MutexLock lock(mutex_);
    for (const int fd : std::exchange(open_, {})) {
      ::close(fd);
    }
  }

 private:
  void Welcome(int fd) {
    EXPECT_EQ(::send(fd, "x", 1, MSG_NOSIGNAL), 1);
    MutexLock lock(mutex_);
    open_.push_back(fd);
  }

  Mutex mutex_;
  std::vector<int> open_ GUARDED_BY(mutex_);
  std::unique_ptr<ConnectionAcceptor> acceptor_;
};

// Lowers this process's descriptor limit to the number in use, for the lifetime of this object.
class NoDescriptorLeft {
 public:
  NoDescriptorLeft() {
    ::getrlimit(RLIMIT_NOFILE, &before_);
    const int lowest_free = ::dup(STDERR_FILENO);
    ::close(lowest_free);
    rlimit limit = before_;
    limit.rlim_cur = static_cast<rlim_t>(lowest_free);
    EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
  }
  ~NoDescriptorLeft() { ::setrlimit(RLIMIT_NOFILE, &before_); }
  NoDescriptorLeft(const NoDescriptorLeft&) = delete;
  NoDescriptorLeft& operator=(const NoDescriptorLeft&) = delete;

 private:
  rlimit before_{};
};

TEST(ConnectionAcceptorTest, TurnsAwayWhoComesWhenItIsFullAndTakesOthersAfterwards) {
  Host host({.connections = 2});
  ClientSocket first(host.port());
  ClientSocket second(host.port());
  EXPECT_TRUE(first.IsWelcome());
  EXPECT_TRUE(second.IsWelcome());
  EXPECT_FALSE(ClientSocket(host.port()).IsWelcome());
  host.CloseAll();
  const auto give_up = std::chrono::steady_clock::now() + std::chrono::milliseconds(kPatienceMs);
  bool welcome = false;
  while (!welcome && std::chrono::steady_clock::now() < give_up) {
    welcome = ClientSocket(host.port()).IsWelcome();
  }
  EXPECT_TRUE(welcome);
}

TEST(ConnectionAcceptorTest, OneAddressDoesNotKeepOutAnother) {
  BudgetRegistry budgets;
  Host host({.connections = 1, .budgets = &budgets});
  ClientSocket first(host.port());
  EXPECT_TRUE(first.IsWelcome());
  EXPECT_FALSE(ClientSocket(host.port()).IsWelcome());
  ClientSocket other;
  other.BindTo("127.0.0.2");
  other.Connect(host.port());
  EXPECT_TRUE(other.IsWelcome());
  EXPECT_EQ(budgets.Report().at(0).largest.at(1).owner, "127.0.0.2");
}

TEST(ConnectionAcceptorTest, AcceptsAgainOnceThereAreDescriptors) {
  Host host({.connections = 10});
  ClientSocket waiting;
  {
    const NoDescriptorLeft none;
    waiting.Connect(host.port());
    EXPECT_TRUE(waiting.HearsNothingFor(2 * static_cast<int>(ConnectionAcceptor::kPause.count())));
  }
  EXPECT_TRUE(waiting.IsWelcome());
  EXPECT_TRUE(ClientSocket(host.port()).IsWelcome());
}

TEST(ConnectionAcceptorTest, LeavesDescriptorsToOthers) {
  Host host({.connections = 1000, .kept_descriptors = ConnectionAcceptor::kFewDescriptors / 2});
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  rlimit small = before;
  small.rlim_cur = 200;
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &small), 0);
  // Each connection uses two descriptors in this process, one for each end.
  std::vector<std::unique_ptr<ClientSocket>> clients;
  do {
    clients.push_back(std::make_unique<ClientSocket>(host.port()));
  } while (clients.back()->IsWelcome() && clients.size() < 100);
  EXPECT_GT(clients.size(), 10u);
  EXPECT_LE(clients.size(), 51u);
  const int still_free = ::dup(STDERR_FILENO);
  EXPECT_GE(still_free, 0);
  ::close(still_free);
  ::setrlimit(RLIMIT_NOFILE, &before);
}

// A server that replies to each connection with its classification.
class SortingHost {
 public:
  SortingHost() {
    auto sockets = ListeningSockets::Open("test-listener", "127.0.0.1:0");
    EXPECT_TRUE(sockets.ok()) << sockets.status();
    const auto tell = [](char kind) {
      return [kind](int fd) {
        char first = 0;  // the first byte has not been consumed
        const char answer = ::recv(fd, &first, 1, 0) == 1 ? kind : '?';
        EXPECT_EQ(::send(fd, &answer, 1, MSG_NOSIGNAL), 1);
        ::close(fd);
      };
    };
    acceptor_ = std::make_unique<ConnectionAcceptor>(
        "test-listener", *std::move(sockets), ConnectionLimits{.connections = 100},
        ConnectionAcceptor::Sorted{.tls = tell('t'), .plaintext = tell('p')});
  }

  int port() const { return acceptor_->port(); }

 private:
  std::unique_ptr<ConnectionAcceptor> acceptor_;
};

TEST(ConnectionAcceptorTest, SortsConnectionsByTheirFirstByte) {
  const SortingHost host;
  const ClientSocket silent(host.port());
  const ClientSocket gone(host.port());
  for (int i = 0; i < 3; ++i) {
    ClientSocket secret(host.port());
    ClientSocket plain(host.port());
    plain.Send('P');
    secret.Send(0x16);
    EXPECT_EQ(secret.Receive(), 't');
    EXPECT_EQ(plain.Receive(), 'p');
  }
}

TEST(ConnectionAcceptorTest, HangsUpOnWhoSaysNothing) {
  const SortingHost host;
  ClientSocket silent(host.port());
  EXPECT_FALSE(silent.IsWelcome());  // returns when the server closes the connection
}

}  // namespace
}  // namespace kvorum::rpc
