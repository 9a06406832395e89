#include "server/daemon/tcp_broker_network.h"

#include <utility>

#include "server/base/log.h"
#include "server/rpc/transport/callers.h"

namespace kvorum {

void TcpBrokerNetwork::TryPort(const std::string& host, uint16_t port,
                               std::function<void(Now, PortState)> done) {
  dialer_.TryPort(host, port, [this, done = std::move(done)](PortState state) {
    runner_.Tell([done, state](Node& /*node*/, Now now) { done(now, state); });
  });
}

// gRPC closes sockets without notice, so the descriptor may have been reused. If that happens right
// after the check, a new connection gets keepalives and reports no silence, which is harmless.
std::optional<Duration> TcpBrokerNetwork::ProbeSilence(const std::string& peer) {
  const int fd = static_cast<int>(sockets_.Find(peer));
  return rpc::PeerUriOf(fd) == peer ? ProbeTcpSilence(fd) : std::nullopt;
}

// The read is linearizable, so it needs a majority of the voters.
void TcpBrokerNetwork::ConfirmQuorum(std::function<void(Now, const absl::Status&)> done) {
  const auto report = [&runner = runner_, done = std::move(done)](const auto& image) {
    runner.Tell([done, status = image.status()](Node& /*node*/, Now now) { done(now, status); });
  };
  runner_.Tell([report](Node& node, Now now) { node.requests().HandleReadImage(now, report); });
}

void TcpBrokerNetwork::OnFenced(BrokerId broker, std::string_view reason) {
  LogWarning("controller", "fenced broker {} early, because {}", broker, reason);
}

void TcpBrokerNetwork::OnNotFenced(BrokerId broker, std::string_view reason) {
  LogWarning("controller", "broker {} appears to be dead, but is not fenced early: {}", broker,
             reason);
}

}  // namespace kvorum
