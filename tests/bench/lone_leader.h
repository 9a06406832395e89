#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/controller/active_controller.h"
#include "server/node/commit_applier.h"
#include "server/node/ports.h"
#include "storage/types/record_batch.h"

namespace kvorum::bench {

inline constexpr char kClusterId[] = "bench";

class NullFeed : public CommitFeed {
 public:
  void OnCommit(publish::CommittedUpdate) override {}
  void OnImage(std::shared_ptr<const MetadataImage>) override {}
  void OnLeader(publish::LeaderView) override {}
};

// Replaces Raft. Accepts batches and counts the bytes that they would occupy on disk.
class BenchLog : public controller::LogAppender {
 public:
  Offset log_end_offset() const override { return end_; }
  void Append(Now now, Epoch epoch, int32_t count,
              std::shared_ptr<const std::string> payload) override {
    RecordBatch batch =
        MakeBatch(end_, count, epoch, false, now.wall_ms, std::move(payload), chain_);
    chain_ = batch.chain_hash;
    end_ = batch.end_offset();
    bytes_ += batch.encoded_size();
    records_ += count;
    pending_.push_back(std::move(batch));
  }

  std::vector<RecordBatch> TakePending() { return std::exchange(pending_, {}); }
  size_t bytes() const { return bytes_; }
  int64_t records() const { return records_; }

 private:
  Offset end_{0};
  uint64_t chain_ = GenesisChainHash(kClusterId);
  size_t bytes_ = 0;
  int64_t records_ = 0;
  std::vector<RecordBatch> pending_;
};

// A leader, and the committed image that every node keeps, without disks and network.
class LoneLeader {
 public:
  LoneLeader() : committed_(feed_, GenesisChainHash(kClusterId)) {}

  // Starts a new controller from the committed state, as after a failover.
  void Elect() {
    controller_.reset();
    controller::ControllerConfig config;
    config.max_idle_interval = Duration(0);
    controller_ = std::make_unique<controller::ActiveController>(config, 1, log_, Random(1));
    controller_->Activate(now_, Epoch(1), committed_.image());
  }
  void Resign() { controller_.reset(); }

  void Commit() {
    const std::vector<RecordBatch> batches = log_.TakePending();
    controller_->BeforeCommit();
    committed_.Apply(batches);
    controller_->OnCommitted(now_, committed_.image());
  }

  void Run(const controller::Command& command) {
    bool is_ok = false;
    controller_->HandleCommand(now_, command, {},
                               [&](absl::StatusOr<controller::CommandReply> reply) {
                                 KVORUM_CHECK(reply.ok(), "{}", reply.status().ToString());
                                 is_ok = true;
                               });
    Commit();
    KVORUM_CHECK(is_ok, "no reply");
  }

  void Beat(int32_t id, bool want_fence) {
    v1::HeartbeatRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(controller_->latest()->brokers().Find(BrokerId(id))->epoch.value());
    request.set_applied_offset(log_.log_end_offset().value());
    request.set_want_fence(want_fence);
    controller_->HandleBrokerReport(now_, request, {},
                                    [](const absl::StatusOr<controller::BrokerReportReply>& reply) {
                                      KVORUM_CHECK(reply.ok(), "{}", reply.status().ToString());
                                    });
  }

  const TopicsImage& topics() const { return committed_.image()->topics(); }
  const BenchLog& log() const { return log_; }

 private:
  NullFeed feed_;
  BenchLog log_;
  CommitApplier committed_;
  Now now_{TimePoint(std::chrono::seconds(1000)), 1'700'000'000'000};
  std::unique_ptr<controller::ActiveController> controller_;
};

}  // namespace kvorum::bench
