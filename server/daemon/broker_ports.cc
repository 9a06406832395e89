#include "server/daemon/broker_ports.h"

#include <utility>

namespace kvorum {

using controller::ProbedPort;

void BrokerPorts::Probe(const v1::Endpoint& endpoint, std::function<void(Now, ProbedPort)> done) {
  const auto report = [this, done = std::move(done)](ProbeResult result) {
    const ProbedPort failure =
        result == ProbeResult::kRefused ? ProbedPort::kRefused : ProbedPort::kUnknown;
    const ProbedPort state = result == ProbeResult::kConnected ? ProbedPort::kOpen : failure;
    runner_.Tell([done, state](Node& /*node*/, Now now) { done(now, state); });
  };
  const auto connect = [this, report](SocketAddresses found) {
    connections_.Probe(std::move(found), report);
  };
  const auto port = static_cast<uint16_t>(endpoint.port());
  if (const std::optional<SocketAddress> numeric = ParseNumeric(endpoint.host(), port)) {
    connect({*numeric});
  } else if (!lookup_.Start(endpoint.host(), port, connect)) {
    report(ProbeResult::kSilent);
  }
}

}  // namespace kvorum
