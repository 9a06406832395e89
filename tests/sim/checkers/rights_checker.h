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

// Invariant 45 RightsHold: what one caller writes is in the log only where it had the right, by the
// rights of just before; what it is told is of a state in which it had the right, or was committed
// before one. So nothing committed after a revocation reaches it, and none of its writes follows
// one. Owned by Guest.
class RightsChecker {
 public:
  // All entries below `prefix` are the caller's own.
  RightsChecker(World& world, CallerPtr caller, std::string prefix)
      : world_(world), caller_(std::move(caller)), prefix_(std::move(prefix)) {}

  // Takes in what was committed since the last call.
  void Sweep();
  void OnRead(const v1::GetEntryResponse& response);
  void OnUpdate(const v1::MetadataUpdate& update);

  bool may_read() const { return rights_.rbegin()->second; }

 private:
  void CheckWrites(const GhostBatch& batch) const;
  bool MayReadAt(Offset position) const;
  // At one of the states from `first` to the newest.
  bool MayReadSince(Offset first) const;

  World& world_;
  const CallerPtr caller_;
  const std::string prefix_;
  size_t next_batch_ = 0;
  // Whether the caller may read all entries, by the end of the batch that made it so.
  std::map<Offset, bool> rights_{{Offset(0), false}};
  Offset stream_start_{0};  // the resume position or the last snapshot of the current stream
  bool has_snapshot_entries_ = false;
};

}  // namespace kvorum::sim
