#pragma once

#include "server/controller/broker_network.h"
#include "server/net/tcp_probes.h"
#include "server/rpc/api/corks.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// Implements controller::BrokerNetwork with real sockets. Owned by Daemon; thread-safe.
class TcpBrokerNetwork final : public controller::BrokerNetwork {
 public:
  TcpBrokerNetwork(NodeRunner& runner, const rpc::ClientSockets& sockets)
      : runner_(runner), sockets_(sockets) {}

  void TryPort(const std::string& host, uint16_t port,
               std::function<void(Now, PortState)> done) override;
  std::optional<Duration> ProbeSilence(const std::string& peer) override;
  void ConfirmQuorum(std::function<void(Now, const absl::Status&)> done) override;
  void OnFenced(BrokerId broker, std::string_view reason) override;
  void OnNotFenced(BrokerId broker, std::string_view reason) override;

 private:
  NodeRunner& runner_;
  const rpc::ClientSockets& sockets_;
  PortDialer dialer_;
};

}  // namespace kvorum
