#include "server/net/connect_probe.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/runtime/clock.h"

namespace kvorum {

// A non-blocking connection attempt. The destructor closes its socket.
class ConnectProbe::Connecting {
 public:
  explicit Connecting(const SocketAddress& address)
      : fd_(::socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
    error_ = fd_ >= 0 && ::connect(fd_, address.get(), address.size) == 0 ? 0 : errno;
  }
  Connecting(Connecting&& other) noexcept
      : fd_(std::exchange(other.fd_, -1)), error_(other.error_) {}
  Connecting& operator=(Connecting&& other) noexcept {
    std::swap(fd_, other.fd_);
    std::swap(error_, other.error_);
    return *this;
  }
  ~Connecting() {
    if (fd_ >= 0) {
      ::close(fd_);
    }
  }

  // Returns the socket to wait for, or -1 if the attempt has ended.
  int pending_fd() const { return error_ == EINPROGRESS ? fd_ : -1; }

  // Returns 0 if connected, EINPROGRESS while connecting, or else the error.
  int Look() {
    pollfd writable{.fd = fd_, .events = POLLOUT, .revents = 0};
    if (error_ == EINPROGRESS && ::poll(&writable, 1, 0) > 0) {
      socklen_t size = sizeof(error_);
      if (::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error_, &size) != 0) {
        error_ = errno;
      }
    }
    return error_;
  }

 private:
  int fd_;
  int error_;
};

// The state of one Probe call.
class ConnectProbe::Attempt {
 public:
  Attempt(const SocketAddresses& addresses, Done done)
      : done_(std::move(done)), deadline_(ReadClock().now + kTimeLimit) {
    for (const SocketAddress& address : addresses) {
      connecting_.emplace_back(address);
    }
  }

  TimePoint deadline() const { return deadline_; }
  const std::vector<Connecting>& connecting() const { return connecting_; }

  void End(ProbeResult result) { std::exchange(done_, nullptr)(result); }

  // Reports the result and returns true if the probe has finished or timed out.
  bool TryEnd(TimePoint now) {
    const std::optional<ProbeResult> result = Look();
    if (result.has_value() || now >= deadline_) {
      End(result.value_or(ProbeResult::kSilent));
    }
    return done_ == nullptr;
  }

 private:
  std::optional<ProbeResult> Look() {
    // A host with several addresses is refused only if all of them are.
    bool all_refused = !connecting_.empty();
    bool all_ended = !connecting_.empty();
    for (Connecting& connecting : connecting_) {
      const int error = connecting.Look();
      if (error == 0) {
        return ProbeResult::kConnected;
      }
      all_refused = all_refused && error == ECONNREFUSED;
      all_ended = all_ended && error != EINPROGRESS;
    }
    if (!all_ended) {
      return std::nullopt;
    }
    return all_refused ? ProbeResult::kRefused : ProbeResult::kSilent;
  }

  Done done_;  // null once it has been called
  TimePoint deadline_;
  std::vector<Connecting> connecting_;
};

ConnectProbe::ConnectProbe()
    : wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), thread_([this] { Run(); }) {
  KVORUM_CHECK(wake_ >= 0, "cannot create an eventfd, errno={}", errno);
}

ConnectProbe::~ConnectProbe() {
  Stop();
  ::close(wake_);
}

void ConnectProbe::Wake() const { ::eventfd_write(wake_, 1); }

void ConnectProbe::Probe(SocketAddresses addresses, Done done) {
  {
    MutexLock lock(mutex_);
    if (!stopping_ && queue_.size() < kMaxQueued) {
      queue_.push_back({std::move(addresses), std::move(done)});
      Wake();
      return;
    }
  }
  done(ProbeResult::kSilent);
}

void ConnectProbe::Stop() {
  {
    MutexLock lock(mutex_);
    stopping_ = true;
    Wake();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
}

bool ConnectProbe::TakeQueued(std::vector<Attempt>& attempts) {
  std::vector<Request> requests;
  bool stopping = false;
  {
    MutexLock lock(mutex_);
    requests.swap(queue_);
    stopping = stopping_;
  }
  for (Request& request : requests) {
    attempts.emplace_back(stopping ? SocketAddresses() : request.addresses,
                          std::move(request.done));
  }
  return !stopping;
}

void ConnectProbe::Await(const std::vector<Attempt>& attempts) const {
  std::vector<pollfd> polled{{.fd = wake_, .events = POLLIN, .revents = 0}};
  TimePoint deadline = kNever;
  for (const Attempt& attempt : attempts) {
    deadline = std::min(deadline, attempt.deadline());
    for (const Connecting& connecting : attempt.connecting()) {
      polled.push_back({.fd = connecting.pending_fd(), .events = POLLOUT, .revents = 0});
    }
  }
  const Duration left = std::max(deadline - ReadClock().now, Duration::zero());
  const auto left_ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
  ::poll(polled.data(), polled.size(), attempts.empty() ? -1 : static_cast<int>(left_ms));
  eventfd_t ignored = 0;
  ::eventfd_read(wake_, &ignored);
}

void ConnectProbe::Run() {
  pthread_setname_np(pthread_self(), "kv-probe");
  std::vector<Attempt> attempts;
  while (TakeQueued(attempts)) {
    const TimePoint now = ReadClock().now;
    std::erase_if(attempts, [now](Attempt& attempt) { return attempt.TryEnd(now); });
    Await(attempts);
  }
  for (Attempt& attempt : attempts) {
    attempt.End(ProbeResult::kSilent);
  }
}

}  // namespace kvorum
