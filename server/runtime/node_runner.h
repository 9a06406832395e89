#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/base/budget.h"
#include "server/base/mutex.h"
#include "server/node/node.h"
#include "server/publish/update_publisher.h"
#include "server/runtime/event_loop.h"
#include "server/runtime/publish_runner.h"
#include "server/runtime/queued_renewals.h"
#include "server/runtime/request_budgets.h"
#include "storage/storage.h"

namespace kvorum {

// Where a PeerTransport brings what became of a request. Any thread.
class PeerResponses {
 public:
  virtual ~PeerResponses() = default;
  virtual void OnRaftResponse(NodeId from, raft::CorrelationId id, raft::RaftResponse response) = 0;
  virtual void OnSendFailure(NodeId to, raft::CorrelationId id, raft::SendFailure failure) = 0;
};

// A second consumer of committed metadata. All calls come on the node loop.
class CommitListener : public CommitFeed {
 public:
  // Called at the end of each turn, so that the listener can wake its own thread once.
  virtual void Flush() = 0;
};

// Node on its loop and UpdatePublisher on another, behind functions that any thread may call. Owned
// by the composition root. Life: construct, Start, …, Shutdown, Stop, destroy.
//
// Every `done` is called exactly once: on node's loop, or inside the call when the request is
// refused (queue full, stopped).
class NodeRunner : public PeerResponses,
                   private NodeHost,
                   private publish::CommittedLog,
                   private LoopDriver {
 public:
  struct Parts {
    NodeConfig node;
    publish::PublisherConfig publisher;
    Storage& storage;
    PeerTransport& transport;
    NodeObserver& observer;
    const RecoveredState& recovered;
    uint64_t seed = 0;
    CommitListener* listener = nullptr;  // optional
    // Sends the messages that a turn has produced for other controllers. Optional.
    std::function<void()> flush_peers = nullptr;
  };

  // `max_requests` limits the writes in flight, and separately the reads.
  explicit NodeRunner(size_t max_requests);
  ~NodeRunner() override;
  NodeRunner(const NodeRunner&) = delete;
  NodeRunner& operator=(const NodeRunner&) = delete;

  // Builds the node from `parts` (borrowed: they outlive Stop) and starts both loops.
  void Start(Parts parts);

  // The door into node's loop: every request comes through it. `handle(node, now, done)` answers
  // on the loop, after what waits in `lane` already; `done` gets an absl::Status instead if the
  // lane is full or the loop has ended. `owner` is the result of KeyOf.
  template <typename Done, typename Handler>
  void Call(Lane lane, Done done, Handler handle, uint64_t owner = 0) {
    EventLoop::Turn turn(loop_);
    Call(turn, lane, std::move(done), std::move(handle), owner);
  }

  static uint64_t KeyOf(BudgetOwner owner) { return std::hash<std::string_view>()(owner.name); }

  // The same for requests that arrived together: they share a turn, and so a sync and a fetch.
  EventLoop::Turn ShareTurn(bool may_borrow = true) { return EventLoop::Turn(loop_, may_borrow); }
  template <typename Done, typename Handler>
  void Call(EventLoop::Turn& turn, Lane lane, Done done, Handler handle, uint64_t owner = 0) {
    // The task holds a copy, so that a refused request can still be answered.
    const PostResult result = turn.RunOrTryPost(
        lane,
        [this, done, handle = std::move(handle)](Now now) mutable {
          handle(*node_, now, std::move(done));
        },
        owner);
    if (result != PostResult::kAccepted) {
      done(RefusedError(result));
    }
  }

  // Calls `then` when the present turn has given all its replies. On the loop.
  void AtTurnEnd(std::function<void()> then) { at_turn_end_.push_back(std::move(then)); }

  // News that asks for no answer, and is never refused: `handle(node, now)` hears it on the loop.
  template <typename Handler>
  void Tell(Handler handle) {
    loop_.Post([this, handle = std::move(handle)](Now now) { handle(*node_, now); });
  }

  // What peers say to node's own requests.
  void OnRaftResponse(NodeId from, raft::CorrelationId id, raft::RaftResponse response) override;
  void OnSendFailure(NodeId to, raft::CorrelationId id, raft::SendFailure failure) override;

  // Shows `look` the node, on its loop. False if it is stopped: `look` is destroyed.
  bool Inspect(std::function<void(Now, const Node&)> look);

  // How busy the node's loop is: time spent in it, and requests of clients in its queue.
  Duration busy_time() const { return loop_.busy_time(); }
  int64_t long_turns(size_t index) const { return loop_.long_turns(index); }
  size_t waiting_requests() { return loop_.waiting_client_tasks(); }

  // Lists the shared resources of this controller for its metrics.
  BudgetRegistry& budgets() { return budgets_; }
  Budget& requests(RequestPool pool) { return requests_[pool]; }
  QueuedRenewals& queued_renewals() { return queued_renewals_; }

  // Subscriptions live there.
  PublishRunner& publisher() { return *publisher_; }

  // Refuses new work, answers what is pending, hands leadership over, sends subscribers elsewhere.
  // Returns when that is done, or false when `limit` is over. The listeners must still be open.
  bool Shutdown(Duration limit) EXCLUDES_LOCK(mutex_);

  // Ends both loops after everything that was accepted has run.
  void Stop();

 private:
  class SharedFeed;

  // NodeHost
  void Post(std::function<void(Now)> task) override;
  void RunOrPost(std::function<void(Now)> task) override;
  void Resume(Now now, BudgetOwner owner, std::function<void(Now)> task) override;
  void RunInBackground(std::function<void()> work, std::function<void(Now)> then) override;
  void OnStorageFailure(const absl::Status& status) override;
  void OnRetired(Retirement why) override;

  // publish::CommittedLog, on the publish loop
  void ReadCommitted(OffsetAndEpoch from, size_t max_bytes, ReadDone done) override;
  void ConfirmCommittedEnd(EndDone done) override;

  // LoopDriver, on node's loop
  TimePoint NextDeadline() const override;
  void OnTimer(Now now) override;
  void OnTurnEnd(Now now) override EXCLUDES_LOCK(mutex_);
  bool TakesClientTasks() const override;

  static absl::Status RefusedError(PostResult result);

  BudgetRegistry budgets_;
  RequestBudgets requests_;
  QueuedRenewals queued_renewals_;
  std::unique_ptr<PublishRunner> publisher_;
  CommitListener* listener_ = nullptr;
  std::function<void()> flush_peers_;
  std::unique_ptr<CommitFeed> shared_feed_;         // null without a listener
  std::unique_ptr<Node> node_;                      // node's loop only, once started
  bool shutting_down_ = false;                      // node's loop only
  std::vector<std::function<void()>> at_turn_end_;  // node's loop only

  Mutex mutex_;
  CondVar shut_down_changed_;
  bool is_shut_down_ GUARDED_BY(mutex_) = false;

  EventLoop planner_loop_{"kv-planner", {}, ThreadKind::kWorker};
  EventLoop loop_;  // last: its thread uses everything above
};

}  // namespace kvorum
