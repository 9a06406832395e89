#pragma once

#include <cstdint>
#include <map>

#include "tests/sim/world.h"

namespace kvorum::sim {

// Checks the part of invariant 61 TenantHistory that needs the leader's clock: it trims only
// revisions that it has known for 5 s. There is one for each process.
class TrimChecker {
 public:
  explicit TrimChecker(World& world) : world_(world) {}

  void OnTurn(const SimProcess& process);

 private:
  struct Seen {
    int64_t trimmed = 0;
    std::map<int64_t, TimePoint> first_seen;  // by revision
  };

  World& world_;
  Epoch epoch_;
  std::map<uint64_t, Seen> tenants_;
};

}  // namespace kvorum::sim
