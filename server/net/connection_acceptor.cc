#include "server/net/connection_acceptor.h"

#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include "server/base/check.h"
#include "server/base/heartbeat.h"
#include "server/base/log.h"
#include "server/net/greeting.h"

namespace kvorum {
namespace {

constexpr auto kBetweenReports = std::chrono::seconds(60);
// Closed connections are looked for at least this often, so that the metrics stay current.
constexpr auto kScanInterval = std::chrono::milliseconds(5000);
constexpr size_t kFewConnections = 8;
constexpr size_t kMaxEvents = 64;

// Returns 0 if `fd` is closed.
ino_t InodeOf(int fd) {
  struct stat status{};
  return ::fstat(fd, &status) == 0 ? status.st_ino : 0;
}

// Returns the first reserved descriptor number. The kernel assigns the lowest free number, so
// rejecting this one and all above it leaves `kept` descriptors for the rest of the process.
int FirstKeptDescriptor(int kept) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);  // not cached, because prlimit can change it
  const int all = static_cast<int>(std::min<rlim_t>(limit.rlim_cur, INT32_MAX));
  constexpr int kFew = ConnectionAcceptor::kFewDescriptors;
  return all - kept * std::min(all, kFew) / kFew;
}

}  // namespace

std::string PeerAddressOf(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  char host[NI_MAXHOST] = "?";
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0) {
    ::getnameinfo(reinterpret_cast<sockaddr*>(&address), size, host, sizeof(host), nullptr, 0,
                  NI_NUMERICHOST);
  }
  return host;
}

uint16_t LocalPortOf(int fd) {
  sockaddr_in6 address{};  // an IPv4 address has its port at the same place
  socklen_t size = sizeof(address);
  return ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0
             ? ntohs(address.sin6_port)
             : 0;
}

ConnectionAcceptor::ConnectionAcceptor(std::string name, ListeningSockets sockets,
                                       ConnectionLimits limits, Handler handler)
    : ConnectionAcceptor(std::move(name), std::move(sockets), limits,
                         Sorted{.tls = nullptr, .plaintext = std::move(handler)}) {}

ConnectionAcceptor::ConnectionAcceptor(std::string name, ListeningSockets sockets,
                                       ConnectionLimits limits, Sorted handlers)
    : name_(std::move(name)),
      sockets_(std::move(sockets)),
      limits_(limits),
      handlers_(std::move(handlers)),
      is_sorting_(handlers_.tls != nullptr || handlers_.kafka != nullptr ||
                  handlers_.peer != nullptr),
      stop_event_(::eventfd(0, EFD_CLOEXEC)),
      poll_(::epoll_create1(EPOLL_CLOEXEC)),
      budget_({"connections", "connections", limits.connections}, limits.budgets) {
  KVORUM_CHECK(stop_event_ >= 0 && poll_ >= 0, "cannot create a file descriptor for {}: {}", name_,
               std::strerror(errno));
  Watch(stop_event_);
  Add(sockets_);
  thread_ = std::thread([this] { Run(); });
}

ConnectionAcceptor::~ConnectionAcceptor() {
  ::eventfd_write(stop_event_, 1);
  thread_.join();
  for (const auto& [fd, until] : silent_) {
    ::close(fd);
  }
  ::close(poll_);
  ::close(stop_event_);
}

void ConnectionAcceptor::Add(const ListeningSockets& sockets) const {
  for (const int fd : sockets.fds()) {
    Watch(fd);
  }
}

void ConnectionAcceptor::Remove(const ListeningSockets& sockets) const {
  for (const int fd : sockets.fds()) {
    ::epoll_ctl(poll_, EPOLL_CTL_DEL, fd, nullptr);
  }
}

void ConnectionAcceptor::Watch(int fd, uint32_t flags) const {
  epoll_event event{.events = EPOLLIN | EPOLLRDHUP | flags, .data = {.fd = fd}};
  ::epoll_ctl(poll_, EPOLL_CTL_ADD, fd, &event);
}

void ConnectionAcceptor::Run() {
  pthread_setname_np(pthread_self(), "kv-accept");
  std::array<epoll_event, kMaxEvents> events;
  Heartbeat heartbeat("kv-accept", ThreadKind::kLoop);
  while (true) {
    heartbeat.Beat();
    const int count = ::epoll_wait(poll_, events.data(), events.size(), WaitMs());
    for (const epoll_event& event : std::span(events).first(std::max(count, 0))) {
      const int fd = event.data.fd;
      if (fd == stop_event_) {
        return;
      }
      if (silent_.contains(fd)) {
        Sort(fd, (event.events & (EPOLLRDHUP | EPOLLHUP)) != 0);
      } else {
        AcceptOne(fd);
      }
    }
    CloseSilent();
    if (std::chrono::steady_clock::now() >= next_look_ + kScanInterval - kPause) {
      ForgetClosed();
    }
  }
}

int ConnectionAcceptor::WaitMs() const {
  if (silent_.empty()) {
    return static_cast<int>(kHeartbeatInterval.count());
  }
  const auto left = by_age_.front().second - std::chrono::steady_clock::now();
  const auto left_ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
  return static_cast<int>(std::clamp<int64_t>(left_ms, 0, kHeartbeatInterval.count()));
}

void ConnectionAcceptor::AcceptOne(int listener) {
  const int fd = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd >= 0 && handlers_.admits != nullptr && !handlers_.admits(fd)) {
    ::close(fd);
  } else if (fd >= 0 && Admit(fd)) {
    if (is_sorting_) {
      const SteadyTime until =
          std::chrono::steady_clock::now() +
          (handlers_.kafka == nullptr ? kFirstByteLimit : kKafkaFirstByteLimit);
      silent_[fd] = until;
      by_age_.emplace_back(fd, until);
      // Edge-triggered, because an incomplete greeting stays readable. Data that has already
      // arrived is reported too.
      Watch(fd, EPOLLET);
    } else {
      handlers_.plaintext(fd);
    }
  } else if (fd >= 0) {
    TurnAway(fd);
  } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
    // The connection waits in the kernel's queue, and the socket stays readable.
    Report(std::strerror(errno));
    pollfd stop{.fd = stop_event_, .events = POLLIN, .revents = 0};
    ::poll(&stop, 1, static_cast<int>(kPause.count()));
  }
}

void ConnectionAcceptor::Sort(int fd, bool has_hung_up) {
  std::array<char, kMaxGreetingBytes> bytes;
  const ssize_t count = ::recv(fd, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
  if (count < 0 && errno == EAGAIN) {
    return;
  }
  const Greeting greeting =
      ReadGreeting({bytes.data(), static_cast<size_t>(std::max<ssize_t>(count, 0))});
  const bool needs_all = handlers_.kafka != nullptr ||
                         (greeting.is_tls && handlers_.tls != nullptr && handlers_.peer != nullptr);
  const bool is_known = count > 0 && (greeting.is_complete || !needs_all);
  if (!is_known && count > 0 && !has_hung_up) {
    return;
  }
  ::epoll_ctl(poll_, EPOLL_CTL_DEL, fd, nullptr);
  silent_.erase(fd);
  const Handler& grpc = greeting.is_tls ? handlers_.tls : handlers_.plaintext;
  const Handler& handler = greeting.is_http2 || handlers_.kafka == nullptr ? grpc : handlers_.kafka;
  if (is_known && handler != nullptr && greeting.is_peer && handlers_.peer != nullptr) {
    handlers_.peer(fd, greeting.is_tls);
  } else if (is_known && handler != nullptr) {
    handler(fd);
  } else {
    ::close(fd);  // for example, a port check that disconnects without sending
  }
}

void ConnectionAcceptor::CloseSilent() {
  const SteadyTime now = std::chrono::steady_clock::now();
  while (!by_age_.empty()) {
    const auto [fd, until] = by_age_.front();
    const auto silent = silent_.find(fd);
    const bool is_silent = silent != silent_.end() && silent->second == until;
    if (is_silent && until > now) {
      return;
    }
    if (is_silent) {
      silent_.erase(silent);
      ::close(fd);
    }
    by_age_.pop_front();
  }
}

bool ConnectionAcceptor::Admit(int fd) {
  open_.erase(fd);  // the earlier connection with this number has been closed
  const bool lacks_descriptors = fd >= FirstKeptDescriptor(limits_.kept_descriptors);
  if (lacks_descriptors || open_.size() >= limits_.connections) {
    ForgetClosed();
  }
  const std::string address = PeerAddressOf(fd);
  if (lacks_descriptors &&
      (fd >= FirstKeptDescriptor(limits_.kept_descriptors - limits_.lent_descriptors) ||
       budget_.UsedBy({address}).count >= kFewConnections)) {
    return false;
  }
  absl::StatusOr<Budget::Lease> lease = budget_.Acquire({address});
  if (lease.ok()) {
    open_.emplace(fd, Connection{InodeOf(fd), *std::move(lease)});
    return true;
  }
  return false;
}

void ConnectionAcceptor::ForgetClosed() {
  const SteadyTime now = std::chrono::steady_clock::now();
  if (now < next_look_) {
    return;  // avoids a full scan for each connection of a flood
  }
  next_look_ = now + kPause;
  std::erase_if(open_,
                [](const auto& entry) { return InodeOf(entry.first) != entry.second.inode; });
}

void ConnectionAcceptor::TurnAway(int fd) {
  const linger at_once{.l_onoff = 1, .l_linger = 0};  // resets, so the kernel keeps no state
  ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
  ::close(fd);
  ++turned_away_;
  Report("the connection limit is reached; raise client-max-connections or ulimit -n");
}

void ConnectionAcceptor::Report(std::string_view what) {
  const SteadyTime now = std::chrono::steady_clock::now();
  if (now >= next_report_) {
    next_report_ = now + kBetweenReports;
    LogWarning("rpc", "{} cannot accept connections: {}. Rejected since the last report: {}", name_,
               what, std::exchange(turned_away_, 0));
  }
}

}  // namespace kvorum
