#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "server/node/commit_applier.h"
#include "server/node/ports.h"
#include "server/node/recent_batches.h"
#include "server/node/snapshots.h"
#include "server/raft/raft_core.h"
#include "storage/storage.h"

namespace kvorum {

// Builds the image that the whole log produces, including the records that this node does not know
// to be committed. Only backups use it. It works in short steps, and keeps its result until the
// committed image overtakes it, so a retry continues where the last attempt ended. Owned by Node;
// loop thread only.
class LogEndImage final : private CommitFeed {
 public:
  using Done = std::function<void(absl::StatusOr<std::shared_ptr<const MetadataImage>>)>;

  struct Ports {
    Storage& storage;
    NodeHost& host;
    const raft::RaftCore& core;
    const RecentBatches& recent;
    const CommitApplier& applier;
    const Snapshots& snapshots;
  };
  // An exposed node refuses an image with tenants' credentials (metadata rule N8).
  LogEndImage(const Ports& ports, bool is_exposed) : ports_(ports), is_exposed_(is_exposed) {}

  // Calls `done` once the image includes every record that is in the log now.
  void Build(Done done);
  // Call it whenever the committed image has changed.
  void OnApplied();
  void FailWaiting(const absl::Status& status);

 private:
  struct Waiter {
    Offset end;
    Done done;
  };

  // Subscribers must not see these records.
  void OnCommit(publish::CommittedUpdate /*update*/) override {}
  void OnImage(std::shared_ptr<const MetadataImage> /*image*/) override {}
  void OnLeader(publish::LeaderView /*leader*/) override {}

  void Advance();
  // Drops the work that the committed image has overtaken, or that the log no longer contains.
  void DropOutdated();
  void AnswerWaiters();
  // Makes a later turn apply `batches`. Any thread.
  void ContinueWith(absl::StatusOr<std::vector<RecordBatch>> batches);

  const Ports ports_;
  const bool is_exposed_;
  std::unique_ptr<CommitApplier> replay_;  // null unless it is in use or ahead of the applier
  std::vector<RecordBatch> unapplied_;     // they were read, and follow the image of `replay_`
  std::deque<Waiter> waiters_;
  bool is_paused_ = false;
};

}  // namespace kvorum
