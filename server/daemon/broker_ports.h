#pragma once

#include <functional>

#include "server/net/connect_probe.h"
#include "server/net/host_lookup.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// Implements controller::PortProbe with real sockets. Owned by Daemon; thread-safe.
class BrokerPorts {
 public:
  explicit BrokerPorts(NodeRunner& runner) : runner_(runner) {}

  void Probe(const v1::Endpoint& endpoint, std::function<void(Now, controller::ProbedPort)> done);

 private:
  NodeRunner& runner_;
  ConnectProbe connections_;
  HostLookup lookup_;  // last, because its callbacks use the other members
};

}  // namespace kvorum
