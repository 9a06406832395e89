#include "server/net/tcp_probes.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

namespace kvorum {
namespace {

PortState ToPortState(ProbeResult result) {
  if (result == ProbeResult::kConnected) {
    return PortState::kOpen;
  }
  return result == ProbeResult::kRefused ? PortState::kRefused : PortState::kUnknown;
}

}  // namespace

std::optional<Duration> ProbeTcpSilence(int fd) {
  constexpr int kOn = 1;
  constexpr int kIdleSeconds = 1;
  // This is the highest value. After that many probes, Linux resets the connection.
  constexpr int kMaxUnansweredProbes = 127;
  tcp_info info{};
  socklen_t size = sizeof(info);
  int queued = 0;
  // Setting the idle time sends a keepalive at once if the connection has been idle for that long.
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
      ::ioctl(fd, TIOCOUTQ, &queued) != 0 ||
      ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &kOn, sizeof(int)) != 0 ||
      ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &kMaxUnansweredProbes, sizeof(int)) != 0 ||
      ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &kIdleSeconds, sizeof(int)) != 0) {
    return std::nullopt;
  }
  // No keepalive is sent while the receive window of a paused peer is full.
  if (queued > 0 && info.tcpi_unacked == 0) {
    return std::nullopt;
  }
  return std::chrono::milliseconds(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
}

bool PortDialer::TryPort(const std::string& host, uint16_t port,
                         const std::function<void(PortState)>& done) {
  const auto connect = [this, done](SocketAddresses addresses) {
    connections_.Probe(std::move(addresses),
                       [done](ProbeResult result) { done(ToPortState(result)); });
  };
  if (const std::optional<SocketAddress> address = ParseNumeric(host, port)) {
    connect({*address});
  } else if (!lookup_.Start(host, port, connect)) {
    done(PortState::kUnknown);
    return false;
  }
  return true;
}

void PortDialer::Stop() {
  lookup_.Stop();
  connections_.Stop();
}

}  // namespace kvorum
