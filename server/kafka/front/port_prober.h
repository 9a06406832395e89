#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "kvorum/v1/common.pb.h"
#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

using Endpoints = std::vector<v1::Endpoint>;

struct ProbeOutcome {
  Endpoints open;
  bool all_refused = true;
  bool any_refused = false;
};

// Finds out whether a process listens on its ports. Owned by Front.
class PortProber {
 public:
  explicit PortProber(Host& host) : host_(host) {}

  // Calls `done` when every port has a result, which is at once if there are no endpoints.
  void Probe(const Endpoints& endpoints, std::function<void(ProbeOutcome)> done);
  // Returns true if probes that can wait should not start now.
  bool is_busy() const { return in_flight_ >= kBusyProbes; }

 private:
  static constexpr size_t kBusyProbes = 64;

  Host& host_;
  size_t in_flight_ = 0;
};

}  // namespace kvorum::kafka
