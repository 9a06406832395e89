#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace kvorum::rpc {

// A TCP proxy on 127.0.0.1 that simulates latency. Connecting takes one `round_trip`, and each byte
// takes half of one in either direction. Owned by a test. Destroying it closes its connections.
class FarLink {
 public:
  FarLink(uint16_t target, std::chrono::milliseconds round_trip);
  ~FarLink();
  FarLink(const FarLink&) = delete;
  FarLink& operator=(const FarLink&) = delete;

  uint16_t port() const { return port_; }

 private:
  static sockaddr_in At(uint16_t port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(port);
    return address;
  }

  static void Delay(std::chrono::milliseconds time) {
    ::poll(nullptr, 0, static_cast<int>(time.count()));
  }

  void Accept();
  void Connect(int near);
  void Pump(int from, int to) const;
  bool Keep(int socket);  // returns false if the proxy is stopping
  void Begin(std::thread thread);

  const uint16_t target_;
  const std::chrono::milliseconds round_trip_;
  const int listener_;
  uint16_t port_ = 0;
  std::mutex mutex_;  // guards all below
  bool is_over_ = false;
  std::vector<int> sockets_;
  std::vector<std::thread> threads_;
};

inline FarLink::FarLink(uint16_t target, std::chrono::milliseconds round_trip)
    : target_(target),
      round_trip_(round_trip),
      listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address = At(0);
  socklen_t size = sizeof(address);
  ::bind(listener_, reinterpret_cast<sockaddr*>(&address), size);
  ::listen(listener_, SOMAXCONN);
  ::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size);
  port_ = ntohs(address.sin_port);
  Begin(std::thread([this] { Accept(); }));
}

inline FarLink::~FarLink() {
  std::vector<std::thread> threads;
  {
    const std::lock_guard lock(mutex_);
    is_over_ = true;
    ::shutdown(listener_, SHUT_RDWR);  // ends accept
    for (const int socket : sockets_) {
      ::shutdown(socket, SHUT_RDWR);
    }
    threads.swap(threads_);
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  for (const int socket : sockets_) {
    ::close(socket);
  }
  ::close(listener_);
}

inline void FarLink::Begin(std::thread thread) {
  const std::lock_guard lock(mutex_);
  threads_.push_back(std::move(thread));
}

inline bool FarLink::Keep(int socket) {
  const std::lock_guard lock(mutex_);
  sockets_.push_back(socket);
  return !is_over_;
}

inline void FarLink::Accept() {
  while (true) {
    const int near = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
    if (near < 0 || !Keep(near)) {
      return;
    }
    Connect(near);
  }
}

inline void FarLink::Connect(int near) {
  Delay(round_trip_);
  const int far = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = At(target_);
  if (!Keep(far) ||
      ::connect(far, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    ::shutdown(near, SHUT_RDWR);
    return;
  }
  const std::lock_guard lock(mutex_);
  if (!is_over_) {
    threads_.emplace_back([this, near, far] { Pump(near, far); });
    threads_.emplace_back([this, near, far] { Pump(far, near); });
  }
}

inline void FarLink::Pump(int from, int to) const {
  std::array<char, 65536> bytes;
  ssize_t count = 0;
  while ((count = ::read(from, bytes.data(), bytes.size())) > 0) {
    Delay(round_trip_ / 2);
    for (ssize_t sent = 0; sent < count;) {
      const ssize_t written = ::send(to, bytes.data() + sent, count - sent, MSG_NOSIGNAL);
      if (written <= 0) {
        return;
      }
      sent += written;
    }
  }
  ::shutdown(to, SHUT_RDWR);
}

}  // namespace kvorum::rpc
