// The part of Liveness that checks L10: while a majority is healthy and reachable, every subscriber
// catches up within a bound, even if it can reach a minority that has fallen behind.
#include <chrono>
#include <string>
#include <vector>

#include "tests/sim/liveness.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {
namespace {

using std::chrono::seconds;

// A node must measure a full disk twice before it stops appending.
constexpr Duration kDiskDetectionTime = seconds(1);
constexpr Duration kWriteLimit = seconds(60);
// Simulated subscribers choose controllers at random, so they can return to a stale one many times.
constexpr Duration kReconnectAllowance = seconds(30);

}  // namespace

// Cuts off, or fills the disks of, as many voters as the quorum tolerates and some observers.
void Liveness::StrandMinority() {
  std::vector<NodeId> candidates;
  for (const auto& [id, machine] : world_.controllers) {
    candidates.push_back(id);
  }
  size_t spare_voters = world_.atlas.SpareVoters();
  while (!candidates.empty()) {
    const auto chosen = candidates.begin() + static_cast<int64_t>(random_.Below(candidates.size()));
    const NodeId id = *chosen;
    candidates.erase(chosen);
    if (world_.IsVoter(id) ? spare_voters == 0 : random_.OneIn(1, 2)) {
      continue;
    }
    spare_voters -= world_.IsVoter(id) ? 1U : 0U;
    others_.insert(id);
    SimController& machine = *world_.controllers.at(id);
    if (machine.is_up() && random_.OneIn(1, 2)) {
      world_.log.Line("the disk of {} stays full", id);
      machine.disk_faults().free_bytes = kSimDiskNeeded / 2;
      machine.process()->storage().OnSpaceChanged();
      continue;
    }
    world_.log.Line("{} stays cut off", id);
    for (const auto& [other, unused] : world_.controllers) {
      world_.network->CutLink(id, other);
      world_.network->CutLink(other, id);
    }
  }
}

void Liveness::CheckSubscribersLeaveMinority() {
  if (others_.empty()) {
    StrandMinority();
  } else {
    // Until now, subscribers could not reach the minority. Some of them reconnect to it.
    world_.cut_paths.clear();
    for (const auto& broker : brokers_) {
      if (broker->is_up()) {
        broker->CutStream();
      }
    }
  }
  RunFor(kDiskDetectionTime);
  SimClient& client = *clients_.front();
  client.PutUntilAcknowledged();
  RunUntil([&] { return client.is_acknowledged() ? "" : "L2: a write is not acknowledged"; },
           kWriteLimit);
  target_ = world_.ghost.end_offset();
  RunUntil(
      [this] {
        std::string missing = MissingInBrokers();
        if (missing.empty()) {
          missing = MissingInSubscribers();
        }
        return missing.empty() ? missing : "L10: beside a stale minority: " + missing;
      },
      world_.options.fetch_timeout * 3 + kReconnectAllowance);
}

}  // namespace kvorum::sim
