#include "tests/support/delaying_relay.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/check.h"

namespace kvorum::testing {
namespace {

sockaddr_in AddressOfPort(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

int ListenOn(int port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const sockaddr_in address = AddressOfPort(port);
  KVORUM_CHECK(::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 &&
                   ::listen(fd, SOMAXCONN) == 0,
               "port {}: {}", port, std::strerror(errno));
  return fd;
}

void SendAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) {
      return;  // the reader is gone, which the other direction will detect
    }
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
}

}  // namespace

DelayingRelay::DelayingRelay(int port, int target_port, std::chrono::milliseconds delay)
    : target_port_(target_port),
      delay_(delay),
      listener_(ListenOn(port)),
      stop_event_(::eventfd(0, EFD_CLOEXEC)) {
  thread_ = std::thread([this] { Run(); });
}

DelayingRelay::~DelayingRelay() {
  ::eventfd_write(stop_event_, 1);
  thread_.join();
  for (const Connection& connection : connections_) {
    ::close(connection.there.to);
    ::close(connection.back.to);
  }
  ::close(listener_);
  ::close(stop_event_);
}

void DelayingRelay::Run() {
  while (true) {
    std::vector<pollfd> polled = {{.fd = stop_event_, .events = POLLIN, .revents = 0},
                                  {.fd = listener_, .events = POLLIN, .revents = 0}};
    for (const Connection& connection : connections_) {
      polled.push_back({.fd = connection.there.from, .events = POLLIN, .revents = 0});
      polled.push_back({.fd = connection.back.from, .events = POLLIN, .revents = 0});
    }
    ::poll(polled.data(), polled.size(), WaitMs());
    if (polled[0].revents != 0) {
      return;
    }
    size_t next = 2;
    for (Connection& connection : connections_) {
      for (Direction* direction : {&connection.there, &connection.back}) {
        if (polled[next++].revents != 0) {
          Read(*direction);
        }
      }
    }
    const Clock::time_point now = Clock::now();
    std::erase_if(connections_, [now](Connection& connection) {
      const bool goes_on = Deliver(connection.there, now) && Deliver(connection.back, now);
      if (!goes_on) {
        ::close(connection.there.to);
        ::close(connection.back.to);
      }
      return !goes_on;
    });
    if (polled[1].revents != 0) {
      Accept();
    }
  }
}

void DelayingRelay::Accept() {
  const int near = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
  const int far = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = AddressOfPort(target_port_);
  ++connection_count_;
  if (near < 0 ||
      ::connect(far, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    ::close(near);
    ::close(far);
    return;
  }
  const int on = 1;
  ::setsockopt(near, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  ::setsockopt(far, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  connections_.push_back({.there = {.from = near, .to = far, .chunks = {}},
                          .back = {.from = far, .to = near, .chunks = {}}});
}

void DelayingRelay::Read(Direction& direction) const {
  std::array<char, 65536> buffer;
  const ssize_t count = ::recv(direction.from, buffer.data(), buffer.size(), 0);
  direction.chunks.push_back(
      {Clock::now() + delay_,
       std::string(buffer.data(), static_cast<size_t>(std::max<ssize_t>(count, 0)))});
  if (count <= 0) {
    direction.from = -1;
  }
}

bool DelayingRelay::Deliver(Direction& direction, Clock::time_point now) {
  while (!direction.chunks.empty() && direction.chunks.front().due <= now) {
    if (direction.chunks.front().bytes.empty()) {
      return false;
    }
    SendAll(direction.to, direction.chunks.front().bytes);
    direction.chunks.pop_front();
  }
  return true;
}

int DelayingRelay::WaitMs() const {
  std::optional<Clock::time_point> next;
  for (const Connection& connection : connections_) {
    for (const Direction* direction : {&connection.there, &connection.back}) {
      if (!direction->chunks.empty()) {
        next =
            std::min(next.value_or(direction->chunks.front().due), direction->chunks.front().due);
      }
    }
  }
  if (!next.has_value()) {
    return -1;
  }
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(*next - Clock::now()).count();
  return static_cast<int>(std::max<int64_t>(left, 0));
}

}  // namespace kvorum::testing
