#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/maintenance.pb.h"
#include "server/base/time.h"
#include "server/node/commit_applier.h"
#include "server/node/commit_search.h"
#include "server/node/effect_executor.h"
#include "server/node/ports.h"
#include "server/node/recent_batches.h"
#include "server/node/serving_state.h"
#include "server/raft/raft_core.h"
#include "storage/storage.h"

namespace kvorum {

// Answers ListCommits from this node's log: reads it backwards in steps, on the storage's threads,
// so that neither the loop nor the readers of others wait for long. Owned by Node; loop thread
// only. Every `done` fires exactly once.
class CommitHistory {
 public:
  using Done = std::function<void(absl::StatusOr<v1::ListCommitsResponse>)>;

  struct Ports {
    Storage& storage;
    NodeHost& host;
    const raft::RaftCore& core;
    const RecentBatches& recent;
    const CommitApplier& applier;
    const ServingState& standing;
    const EffectExecutor& executor;
  };
  explicit CommitHistory(const Ports& ports) : ports_(ports) {}

  // At `deadline` at the latest there is an answer, as far as it has come.
  void List(const v1::ListCommitsRequest& request, TimePoint deadline, Done done);

  // Nobody waits for an answer.
  bool is_idle() const { return listings_ == 0; }

 private:
  // A call under way. Of the loop and the storage's threads, one after the other.
  struct Listing;

  void ReadOldest(const std::shared_ptr<Listing>& listing);
  void Step(Now now, const std::shared_ptr<Listing>& listing);
  void Finish(Listing& listing);
  // Those below `end` that may not be on the disk yet.
  std::vector<RecordBatch> NotYetDurable(Offset end) const;

  const Ports ports_;
  size_t listings_ = 0;
};

}  // namespace kvorum
