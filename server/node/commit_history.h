#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/maintenance.pb.h"
#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/controller/request_context.h"
#include "server/node/commit_applier.h"
#include "server/node/commit_search.h"
#include "server/node/effect_executor.h"
#include "server/node/ports.h"
#include "server/node/recent_batches.h"
#include "server/node/serving_state.h"
#include "server/raft/raft_core.h"
#include "storage/storage.h"

namespace kvorum {

// Answers ListCommits by reading the local log backwards. It reads in small steps on the storage
// threads, so that it delays neither the loop nor other readers. Owned by Node; loop thread only.
// Every `done` is called exactly once.
class CommitHistory {
 public:
  using Done = std::function<void(absl::StatusOr<v1::ListCommitsResponse>)>;

  struct Ports {
    Storage& storage;
    NodeHost& host;
    const raft::RaftCore& core;
    const RecentBatches& recent;
    const CommitApplier& applier;
    const ServingState& serving_state;
    const EffectExecutor& executor;
  };
  CommitHistory(const Ports& ports, BudgetRegistry* budgets);

  // Replies no later than the deadline, with a partial result if necessary.
  void List(const v1::ListCommitsRequest& request, const RequestContext& context, Done done);

  // Finds the start of the commit that contains `offset`.
  void FindStart(Offset offset, const RequestContext& context,
                 const std::function<void(absl::StatusOr<OffsetAndEpoch>)>& done);

  // Returns true if no call is in progress.
  bool is_idle() const { return listings_.used().count == 0; }

 private:
  // One call in progress. The loop and the storage threads use it in turns.
  struct Listing;

  void ReadOldest(const std::shared_ptr<Listing>& listing);
  void Step(Now now, const std::shared_ptr<Listing>& listing);
  void Finish(Listing& listing);
  // Returns the batches below `end` that may not be on disk yet.
  std::vector<RecordBatch> NotYetDurable(Offset end) const;

  const Ports ports_;
  Budget listings_;
};

}  // namespace kvorum
