#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/common.pb.h"
#include "server/base/port_state.h"

namespace kvorum::controller {

using Endpoints = std::vector<v1::Endpoint>;

struct ProbeOutcome {
  Endpoints open;
  bool all_refused = true;
  bool any_refused = false;
};

// Finds out whether a process listens on its ports. Used by one loop only. Deterministic.
class PortProber {
 public:
  // Opens and closes a TCP connection, and later calls `done` on the prober's loop.
  using TryPort = std::function<void(const std::string& host, uint16_t port,
                                     std::function<void(PortState)> done)>;

  explicit PortProber(TryPort try_port) : try_port_(std::move(try_port)) {}

  // Calls `done` when every port has a result, which is at once if there are no endpoints.
  void Probe(const Endpoints& endpoints, std::function<void(ProbeOutcome)> done);
  // Returns true if probes that can wait should not start now.
  bool is_busy() const { return in_flight_ >= kBusyProbes; }

 private:
  static constexpr size_t kBusyProbes = 64;

  const TryPort try_port_;
  size_t in_flight_ = 0;
};

}  // namespace kvorum::controller
