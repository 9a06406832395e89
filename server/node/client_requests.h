#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "kvorum/v1/backup.pb.h"
#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/metadata.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/base/time.h"
#include "server/controller/active_controller.h"
#include "server/controller/commands.h"
#include "server/controller/request_context.h"
#include "server/node/commit_applier.h"
#include "server/node/commit_history.h"
#include "server/node/content_digests.h"
#include "server/node/known_peers.h"
#include "server/node/ports.h"
#include "server/node/quorum_changes.h"
#include "server/node/reads.h"
#include "server/node/renewals.h"
#include "server/node/serving_state.h"
#include "server/node/snapshots.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// What a backup is made of. Any thread.
struct BackupSource {
  v1::BackupHead head;
  std::shared_ptr<const MetadataImage> image;
};

// Takes what brokers, clients and operators ask of a node: finds out whether this is the node to
// answer, and hands it to who does. The header of every answer says where this node stands. All
// Handle* are of one form: rpc names them, and the lane they wait in. Owned by Node; loop thread
// only. Every `done` fires exactly once.
class ClientRequests {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  struct Ports {
    const raft::RaftConfig& config;
    const raft::RaftCore& core;
    const CommitApplier& applier;
    const KnownPeers& peers;
    const ServingState& standing;
    controller::ActiveController& controller;
    ReadOffsets& read_offsets;
    Reads& reads;
    QuorumChanges& quorum_changes;
    Snapshots& snapshots;
    ContentDigests& digests;
    CommitHistory& history;
    NodeObserver& observer;
    StepRaft step_raft;
    const AccessPolicy& access;
  };
  // `default_timeout`: of requests without a deadline.
  ClientRequests(Ports ports, Duration default_timeout)
      : ports_(std::move(ports)),
        default_timeout_(default_timeout),
        renewals_({ports_.core, ports_.standing, ports_.controller, ports_.read_offsets}) {}

  Renewals& renewals() { return renewals_; }

  void HandleCommand(Now now, controller::Command command, const RequestContext& context,
                     Done<controller::CommandReply> done);
  // As a command's wait would, for a position.
  void HandleAwaitApplied(Now now, const v1::AwaitAppliedRequest& request,
                          const RequestContext& context, Done<v1::AwaitAppliedResponse> done);
  // On any node; see v1::ReadOptions. At the caller's deadline at the latest there is an answer.
  void HandleQuery(Now now, controller::Query query, const RequestContext& context,
                   Done<controller::QueryReply> done);
  void HandleBrokerReport(Now now, controller::BrokerReport report, const RequestContext& context,
                          Done<controller::BrokerReportReply> done);
  void HandleRenewSession(Now now, const v1::RenewSessionRequest& request,
                          const RequestContext& context, Done<v1::RenewSessionResponse> done);
  void HandleAcquireLock(Now now, const v1::AcquireLockRequest& request,
                         const RequestContext& context, Done<v1::AcquireLockResponse> done);
  void HandleDescribeQuorum(Now now, const v1::DescribeQuorumRequest& request,
                            const RequestContext& context, Done<v1::DescribeQuorumResponse> done);
  void HandleDescribeCluster(Now now, const v1::DescribeClusterRequest& request,
                             const RequestContext& context, Done<v1::DescribeClusterResponse> done);
  // The voter set and who leads.
  void HandleQuorumChange(Now now, const QuorumCommand& command, const RequestContext& context,
                          Done<QuorumReply> done);
  // A snapshot of what this node has applied, now. Any node.
  void HandleTriggerSnapshot(Now now, const v1::TriggerSnapshotRequest& request,
                             const RequestContext& context, Done<v1::TriggerSnapshotResponse> done);
  // What a subscriber's copy of what this node has applied adds up to. Any node.
  void HandleDigestMetadata(Now now, const v1::DigestMetadataRequest& request,
                            const RequestContext& context, Done<v1::DigestMetadataResponse> done);
  // Who wrote what, from this node's log. Any node.
  void HandleListCommits(Now now, const v1::ListCommitsRequest& request,
                         const RequestContext& context, Done<v1::ListCommitsResponse> done);

  // What the whole metadata is to be read from, elsewhere than on this loop. Any node.
  void HandleDownloadBackup(Now now, const v1::DownloadBackupRequest& request,
                            const RequestContext& context, Done<BackupSource> done);

  // Stays open: see v1::BrokerService.HoldSession. `hold` names it, for HandleHoldEnded.
  void HandleHoldSession(Now now, const v1::HoldSessionRequest& request, controller::HoldId hold,
                         const RequestContext& context, Done<v1::HoldSessionResponse> done);
  void HandleHoldEnded(Now now, controller::HoldId hold, controller::HoldEnd how);

  // Reports that a Kafka broker is alive although it has sent this controller no heartbeat yet.
  void HandleBrokerAlive(Now now, BrokerId broker) {
    ports_.controller.ExtendFirstSession(now, broker);
  }

 private:
  // In a Kafka cluster a new voter needs a Kafka listener, and an id that no broker has.
  absl::Status CheckKafkaVoter(NodeId node) const;
  TimePoint DeadlineOf(Now now, const RequestContext& context) const;
  v1::Position ToPosition(const OffsetAndEpoch& end) const;
  // Of what is neither planned nor a read: by the rights that are committed here.
  template <typename Request>
  AuthorizationResult AuthorizeLocally(const Request& request, const RequestContext& context) const;
  // Whether this node serves, and the caller may have what it asks this node for.
  template <typename Request>
  absl::Status CheckMayAsk(const Request& request, const RequestContext& context) const;
  // Calls `go_on` once what is applied here is as new as `options` ask for.
  void WhenNewEnough(Now now, const std::string& cluster_id, const v1::ReadOptions& options,
                     const RequestContext& context, Done<controller::QueryReply> go_on);
  v1::BackupHead HeadOfBackup(Now now) const;
  // `done`, which is told in the reply's header where this node stands.
  template <typename T>
  Done<T> WithHeader(Done<T> done) const;

  const Ports ports_;
  const Duration default_timeout_;
  Renewals renewals_;
};

}  // namespace kvorum
