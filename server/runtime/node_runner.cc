#include "server/runtime/node_runner.h"

#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/log_output.h"
#include "server/base/random.h"
#include "server/runtime/clock.h"

namespace kvorum {

namespace {

// Drives a loop that only runs tasks.
class TimerlessDriver final : public LoopDriver {
 public:
  TimePoint NextDeadline() const override { return kNever; }
  void OnTimer(Now /*now*/) override {}
  void OnTurnEnd(Now /*now*/) override {}
};

}  // namespace

// Passes everything to two feeds.
class NodeRunner::SharedFeed final : public CommitFeed {
 public:
  SharedFeed(CommitFeed& first, CommitFeed& second) : first_(first), second_(second) {}

  void OnCommit(publish::CommittedUpdate update) override {
    first_.OnCommit(update);
    second_.OnCommit(std::move(update));
  }
  void OnImage(std::shared_ptr<const MetadataImage> image) override {
    first_.OnImage(image);
    second_.OnImage(std::move(image));
  }
  void OnLeader(publish::LeaderView leader) override {
    first_.OnLeader(leader);
    second_.OnLeader(std::move(leader));
  }
  void OnFreshness(publish::Freshness freshness) override {
    first_.OnFreshness(freshness);
    second_.OnFreshness(freshness);
  }

 private:
  CommitFeed& first_;
  CommitFeed& second_;
};

NodeRunner::NodeRunner(size_t max_requests)
    : requests_(max_requests, budgets_), loop_("kv-node", {}) {}

NodeRunner::~NodeRunner() { Stop(); }

void NodeRunner::Start(Parts parts) {
  KVORUM_CHECK(node_ == nullptr, "started twice");
  parts.publisher.budgets = &budgets_;
  parts.node.controller.budgets = &budgets_;
  publisher_ = std::make_unique<PublishRunner>(std::move(parts.publisher),
                                               static_cast<publish::CommittedLog&>(*this));
  listener_ = parts.listener;
  flush_peers_ = std::move(parts.flush_peers);
  if (listener_ != nullptr) {
    shared_feed_ = std::make_unique<SharedFeed>(*publisher_, *listener_);
  }
  node_ = std::make_unique<Node>(
      std::move(parts.node),
      Node::Ports{.storage = parts.storage,
                  .transport = parts.transport,
                  .host = *this,
                  .feed = shared_feed_ != nullptr ? *shared_feed_ : *publisher_,
                  .observer = parts.observer},
      parts.recovered, Random(parts.seed), ReadClock());
  publisher_->Start();
  static TimerlessDriver planner_driver;
  planner_loop_.Start(planner_driver);
  loop_.Start(*this);
}

absl::Status NodeRunner::RefusedError(PostResult result) {
  return result == PostResult::kFull
             ? MakeError(ErrorReason::CLASS_SHED,
                         "too many requests wait on this controller; try again later")
             : MakeError(ErrorReason::SHUTTING_DOWN, "this controller is shutting down");
}

void NodeRunner::OnRaftResponse(NodeId from, raft::CorrelationId id, raft::RaftResponse response) {
  loop_.RunOrPost([this, from, id, response = std::move(response)](Now now) mutable {
    node_->HandleRaftResponse(now, from, id, std::move(response));
  });
}

void NodeRunner::OnSendFailure(NodeId to, raft::CorrelationId id, raft::SendFailure failure) {
  loop_.Post([this, to, id, failure](Now now) { node_->HandleSendFailure(now, to, id, failure); });
}

bool NodeRunner::Inspect(std::function<void(Now, const Node&)> look) {
  return loop_.TryPost(Lane::kUrgent, [this, look = std::move(look)](Now now) {
    look(now, *node_);
  }) == PostResult::kAccepted;
}

bool NodeRunner::Shutdown(Duration limit) {
  const TimePoint deadline = ReadClock().now + limit;
  loop_.Post([this](Now now) {
    shutting_down_ = true;
    node_->BeginShutdown(now);
  });
  publisher_->BeginShutdown();
  {
    MutexLock lock(mutex_);
    while (!is_shut_down_) {
      if (!shut_down_changed_.WaitUntil(mutex_, ToSteadyTime(deadline)) && !is_shut_down_) {
        return false;
      }
    }
  }
  return publisher_->WaitUntilEmpty(deadline);
}

void NodeRunner::Stop() {
  planner_loop_.Stop();
  loop_.Stop();
  if (publisher_ != nullptr) {
    publisher_->Stop();
  }
}

void NodeRunner::Post(std::function<void(Now)> task) { loop_.Post(std::move(task)); }

void NodeRunner::RunOrPost(std::function<void(Now)> task) { loop_.RunOrPost(std::move(task)); }

void NodeRunner::Resume(Now now, BudgetOwner owner, std::function<void(Now)> task) {
  // A closed loop destroys the task that it refuses, but the request still needs its answer.
  const auto shared = std::make_shared<std::function<void(Now)>>(std::move(task));
  if (loop_.TryPost(
          Lane::kClient, [shared](Now later) { (*shared)(later); }, KeyOf(owner)) !=
      PostResult::kAccepted) {
    (*shared)(now);
  }
}

void NodeRunner::RunInBackground(std::function<void()> work, std::function<void(Now)> then) {
  planner_loop_.Post([this, work = std::move(work), then = std::move(then)](Now) mutable {
    work();
    loop_.Post(std::move(then));
  });
}

void NodeRunner::OnStorageFailure(const absl::Status& status) { ExitOnStorageFailure(status); }

void NodeRunner::OnRetired(Retirement why) {
  LogError("node", "{}", Explain(why));
  ExitNow(kExitBadDirectory);
}

void NodeRunner::ReadCommitted(OffsetAndEpoch from, size_t max_bytes, ReadDone done) {
  loop_.Post([this, from, max_bytes, done = std::move(done)](Now now) mutable {
    node_->HandleReadCommitted(
        now, from, max_bytes,
        [this, done = std::move(done)](absl::StatusOr<std::vector<publish::CommittedUpdate>> read) {
          publisher_->Post(
              [done, read = std::move(read)](Now, publish::UpdatePublisher&) { done(read); });
        });
  });
}

void NodeRunner::ConfirmCommittedEnd(EndDone done) {
  loop_.Post([this, done = std::move(done)](Now now) mutable {
    node_->HandleConfirmCommittedEnd(now, [this,
                                           done = std::move(done)](absl::StatusOr<Offset> end) {
      publisher_->Post([done, end = std::move(end)](Now, publish::UpdatePublisher&) { done(end); });
    });
  });
}

TimePoint NodeRunner::NextDeadline() const { return node_->NextDeadline(); }

void NodeRunner::OnTimer(Now now) { node_->HandleTimer(now); }

void NodeRunner::OnTurnEnd(Now now) {
  node_->EndTurn(now);
  if (flush_peers_ != nullptr) {
    flush_peers_();
  }
  for (const std::function<void()>& then : at_turn_end_) {
    then();
  }
  at_turn_end_.clear();
  if (listener_ != nullptr) {
    listener_->Flush();
  }
  publisher_->Flush();
  if (!shutting_down_ || !node_->is_shut_down()) {
    return;
  }
  MutexLock lock(mutex_);
  is_shut_down_ = true;
  shut_down_changed_.NotifyAll();
}

bool NodeRunner::TakesClientTasks() const {
  // A node that shuts down refuses at once, which is better than to let callers wait.
  return shutting_down_ || node_->accepts_commands();
}

}  // namespace kvorum
