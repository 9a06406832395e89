#pragma once

#include <cstddef>

#include "server/base/ids.h"
#include "server/node/commit_applier.h"
#include "server/node/effect_executor.h"
#include "server/node/ports.h"
#include "server/node/recent_batches.h"
#include "server/publish/committed_log.h"
#include "server/raft/raft_core.h"
#include "storage/storage.h"

namespace kvorum {

// Reads committed batches from memory or disk for the publish loop when they are no longer in its
// ring. Owned by Node; loop thread only.
class CommittedReads {
 public:
  struct Ports {
    Storage& storage;
    NodeHost& host;
    const raft::RaftCore& core;
    const RecentBatches& recent;
    const CommitApplier& applier;
    EffectExecutor& executor;
  };
  explicit CommittedReads(const Ports& ports) : ports_(ports) {}

  // See publish::CommittedLog::ReadCommitted.
  void Read(OffsetAndEpoch from, size_t max_bytes, publish::CommittedLog::ReadDone done);

 private:
  const Ports ports_;
};

}  // namespace kvorum
