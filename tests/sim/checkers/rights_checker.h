#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "kvorum/v1/stream.pb.h"
#include "server/controller/commands.h"
#include "server/metadata/acls/caller.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Checks invariant 45 RightsHold for one caller. Each of its writes in the log must be authorized
// by the state just before it. Everything that it reads must come from a state in which it had
// permission, or be committed before such a state. So it sees nothing committed after a revocation,
// and none of its writes follows one. Owned by Guest.
class RightsChecker {
 public:
  // Only this caller writes entries under `prefix`.
  RightsChecker(World& world, CallerPtr caller, std::string prefix)
      : world_(world), caller_(std::move(caller)), prefix_(std::move(prefix)) {}

  // Processes the commits since the last call.
  void Sweep();
  void OnRead(const v1::GetEntryResponse& response);
  void OnUpdate(const v1::MetadataUpdate& update);

  bool may_read() const { return rights_.rbegin()->second; }

 private:
  void CheckWrites(const GhostBatch& batch) const;
  bool MayReadAt(Offset position) const;
  // Returns true if the caller had read permission in any state from `first` to the newest.
  bool MayReadSince(Offset first) const;

  World& world_;
  const CallerPtr caller_;
  const std::string prefix_;
  size_t next_batch_ = 0;
  // Whether the caller may read all entries, keyed by the end offset of the batch that changed
  // this.
  std::map<Offset, bool> rights_{{Offset(0), false}};
  Offset stream_start_{0};  // the resume position or the last snapshot of the current stream
  bool has_snapshot_entries_ = false;
};

}  // namespace kvorum::sim
