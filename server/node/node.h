#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/metadata.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "kvorum/v1/raft.pb.h"
#include "server/base/random.h"
#include "server/base/time.h"
#include "server/controller/active_controller.h"
#include "server/controller/commands.h"
#include "server/controller/request_context.h"
#include "server/metadata/tenants/account.h"
#include "server/node/client_requests.h"
#include "server/node/commit_applier.h"
#include "server/node/commit_history.h"
#include "server/node/committed_reads.h"
#include "server/node/delayed_fetch_responses.h"
#include "server/node/disk_space_monitor.h"
#include "server/node/effect_executor.h"
#include "server/node/freshness_tracker.h"
#include "server/node/known_peers.h"
#include "server/node/log_end_image.h"
#include "server/node/log_meter.h"
#include "server/node/memory_source.h"
#include "server/node/pinned_pages.h"
#include "server/node/ports.h"
#include "server/node/promotions.h"
#include "server/node/quorum_changes.h"
#include "server/node/read_offsets.h"
#include "server/node/reads.h"
#include "server/node/recent_batches.h"
#include "server/node/serving_state.h"
#include "server/node/snapshots.h"
#include "server/node/tenant_lease_queries.h"
#include "server/node/write_forwarder.h"
#include "server/publish/committed_log.h"
#include "server/raft/raft_core.h"
#include "storage/storage.h"

namespace kvorum {

struct NodeConfig {
  raft::RaftConfig raft;        // encoders are filled in by Node
  std::string client_endpoint;  // this node's client listener, host:port, for leader hints
  std::optional<raft::PeerAddress> kafka_endpoint;  // the advertised Kafka listener, if it has one
  std::string etcd_url = {};                        // the advertised etcd listener, if it has one
  bool is_exposed = false;  // untrusted callers can read this node's data (metadata rule N8)
  std::optional<int32_t> etcd_port_offset = {};  // set if it can open the ports of tenants
  PromotionConfig promotion;
  std::optional<NodeId> standby = {};  // the observer whose fetches the leader watches
  controller::ControllerConfig controller;
  SnapshotConfig snapshots;
  PinnedPagesLimits pinned_pages;
  DiskSpaceConfig disk_space;
  int64_t memory_capacity = 0;  // the bytes that data can take; 0 if it is unknown
  std::shared_ptr<MemorySource> memory_source = nullptr;  // if set, it updates memory_capacity
  size_t recent_batches_max_bytes = 32 << 20;
  size_t apply_max_bytes = 4 << 20;  // batch bytes applied in one step
  // Client writes wait while more than this is not durable.
  size_t max_inflight_append_bytes = 32 << 20;
  Duration drain_timeout = std::chrono::milliseconds(1000);  // at shutdown, for pending replies
};

// START HERE. One controller, composed of the Raft core, the active controller and the images. It
// turns events into effects, deterministically and on one thread. Production drives it from an
// EventLoop, and the simulator from a virtual clock. Owned by runtime/node_runner (or the
// simulator); loop thread only.
//
// A turn is any number of Handle* calls followed by one EndTurn. Each `done` is called exactly
// once, inside EndTurn or later, even at shutdown.
class Node {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  // Everything is borrowed and outlives the node.
  struct Ports {
    Storage& storage;
    PeerTransport& transport;
    NodeHost& host;
    CommitFeed& feed;
    NodeObserver& observer;
  };

  Node(NodeConfig config, Ports ports, const RecoveredState& recovered, Random random, Now now);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // --- from other controllers ---
  void HandleRaftRequest(Now now, raft::RaftRequest request,
                         std::function<void(raft::RaftResponse)> done);
  void HandleRaftResponse(Now now, NodeId from, raft::CorrelationId id,
                          raft::RaftResponse response);
  void HandleSendFailure(Now now, NodeId to, raft::CorrelationId id, raft::SendFailure failure);
  // Answers a follower that is serving a linearizable read.
  void HandleReadBarrier(Now now, const v1::ReadBarrierRequest& request,
                         Done<v1::ReadBarrierResponse> done);

  // Executes a batch of writes that reached another member's etcd listener.
  void HandleForwardWrites(Now now, const v1::ForwardWritesRequest& request,
                           Done<v1::ForwardWritesResponse> done);

  // Records, for DescribeQuorum, a replica's disk state that was learned without a Fetch.
  void NoteDisk(Now now, const ReplicaKey& replica, raft::DiskState disk);

  // Tells the peers whether this cluster would give way to another one (raft rule D7). With Kafka's
  // files, it is true until this is called.
  void SetMayBeUnused(bool may_be_unused) { executor_.SetMayBeUnused(may_be_unused); }

  // --- from brokers, clients and operators ---
  ClientRequests& requests() { return requests_; }
  WriteForwarder& forwarder() { return forwarder_; }
  TenantLeaseQueries& tenant_leases() { return tenant_leases_; }
  KnownPeers& peers() { return peers_; }
  const KnownPeers& peers() const { return peers_; }
  Promotions& promotions() { return promotions_; }
  const Promotions& promotions() const { return promotions_; }

  // --- from the publish loop (see publish/committed_log.h) ---
  void HandleReadCommitted(Now now, OffsetAndEpoch from, size_t max_bytes,
                           publish::CommittedLog::ReadDone done);
  void HandleConfirmCommittedEnd(Now now, publish::CommittedLog::EndDone done);

  // --- from time and the operator ---
  void HandleTimer(Now now);
  TimePoint NextDeadline() const;
  // Rejects new work, finishes pending replies and hands over leadership. is_shut_down() then
  // returns true.
  void BeginShutdown(Now now);
  bool is_shut_down() const;

  // Executes the effects of all events since the last call.
  void EndTurn(Now now);

  // Client writes wait in their lane while this is false, because too much is not yet durable, or
  // the disk must be measured first.
  bool accepts_commands() const;

  const raft::RaftCore& core() const { return core_; }
  const ServingState& serving_state() const { return serving_state_; }
  // Returns the free space of this disk and, on the leader, of the other voters.
  const DiskSpaceMonitor& disk_space() const { return disk_space_; }
  // Returns the part of this node's memory for data that the committed image leaves free.
  int64_t SpareMemory() const;
  // Stores when the first client CA of each tenant expires, in Unix milliseconds, for the status.
  void SetTenantCaExpiries(std::map<std::string, int64_t> expiries_ms);
  // Returns the work that this node has done as the leader for each tenant since the last call.
  tenants::Accounts TakeTenantAccounts();
  // Returns true if this node is the leader and rejects writes that grow the metadata.
  bool is_read_only() const;
  const controller::ActiveController& active_controller() const { return controller_; }
  const std::shared_ptr<const MetadataImage>& committed_image() const { return applier_.image(); }
  const LogMeter& log_meter() const { return log_meter_; }

 private:
  // Adapters through which the controller appends to the log, and through which the executor and
  // the snapshots call back into the node.
  class Appender;
  class Target;
  class SnapshotTarget;

  void Step(Now now, raft::Event event);

  // --- disks (node_disks.cc) ---
  controller::Room MeasureRoom() const;
  void MaybeMeasureDisk(Now now);
  void OnDiskMeasured(Now now, const absl::StatusOr<DiskSpace>& space);
  void MaybeLetOthersLead(Now now);
  // Makes the node leave the quorum as in a shutdown. It still describes itself and serves backups.
  void OnDirectoryDeleted(const absl::Status& status);

  // --- memory (node_memory.cc) ---
  void SetMemoryCapacity(int64_t bytes);
  void MaybeAdoptMemoryLimit();
  void MaybeReadMemoryLimit(Now now);

  // --- commits and roles ---
  // Call it only while effects are being executed. Elsewhere, set is_apply_due_.
  void ApplyCommitted(Now now);
  void OnCommittedRead(Now now, const absl::StatusOr<std::vector<RecordBatch>>& batches);
  void Apply(Now now, const std::vector<RecordBatch>& batches);
  void OnApplied(Now now);
  // Returns true while this node loads a snapshot or replays the log from its disk.
  bool IsLoading() const;
  void MaybeMakeSnapshot(Now now);
  void OnLeadership(Now now, const raft::LeadershipChange& change);
  void MaybeActivate(Now now);
  void MaybeFinishDraining(Now now);
  void PublishLeader();
  void NoteWaitingFollower(Now now, const v1::RaftRequestHeader& header);
  void MaybePromote(Now now, const raft::FetchRequest& fetch);
  void MaybeRemoveRetiredVoter(Now now);

  const StepRaft step_raft_ = [this](Now now, raft::Event event) { Step(now, std::move(event)); };
  NodeConfig config_;
  Ports ports_;
  raft::RaftCore core_;
  RecentBatches recent_;
  CommitApplier applier_;
  KnownPeers peers_;
  DiskSpaceMonitor disk_space_;
  FreshnessTracker freshness_;
  std::unique_ptr<Appender> appender_;
  controller::ActiveController controller_;
  std::unique_ptr<Target> target_;
  EffectExecutor executor_;
  std::unique_ptr<SnapshotTarget> snapshot_target_;
  Snapshots snapshots_;
  ServingState serving_state_;
  ReadOffsets read_offsets_;
  Reads reads_;
  CommittedReads committed_reads_;
  ContentDigests digests_;
  QuorumChanges quorum_changes_;
  CommitHistory history_;
  Promotions promotions_{config_.promotion, config_.raft};
  LogEndImage log_end_image_{{ports_.storage, ports_.host, core_, recent_, applier_, snapshots_},
                             config_.is_exposed};
  ClientRequests requests_;
  WriteForwarder forwarder_;
  TenantLeaseQueries tenant_leases_{{core_, serving_state_, controller_, read_offsets_}};
  DelayedFetchResponses held_answers_;
  LogMeter log_meter_{[this](Duration took) { ports_.observer.OnCommitted(took); }};

  const Offset recovered_end_ = core_.log_end_offset();
  std::optional<Offset> catch_up_end_;  // the first high watermark that a leader has sent
  bool is_apply_due_ = false;           // at the end of the turn
  bool is_apply_read_outstanding_ = false;
  bool is_apply_paused_ = false;  // until the next turn
  // Elected, but not active until the epoch's first record commits.
  std::optional<raft::LeadershipChange> won_;
  TimePoint next_hand_over_{};  // earliest time of the next transfer to a voter with free space
  std::optional<TimePoint> next_memory_check_;  // absent until the limit is adopted
  publish::LeaderView published_leader_;
  bool is_ready_ = false;  // as last reported to the observer
  bool is_raft_stopping_ = false;
  TimePoint drain_deadline_ = kNever;
};

}  // namespace kvorum
