#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "kvorum/v1/backup.pb.h"
#include "kvorum/v1/balance.pb.h"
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
#include "server/node/log_end_image.h"
#include "server/node/open_downloads.h"
#include "server/node/ports.h"
#include "server/node/promotions.h"
#include "server/node/quorum_changes.h"
#include "server/node/reads.h"
#include "server/node/serving_state.h"
#include "server/node/session_renewals.h"
#include "server/node/snapshots.h"
#include "server/raft/raft_core.h"

namespace kvorum {

struct BrokerSizes;

// The data from which a backup is written. Usable on any thread.
struct BackupSource {
  v1::BackupHead head;
  std::shared_ptr<const MetadataImage> image;
  OpenDownloads::RevokedFlag is_revoked = nullptr;
};

// Checks whether this node can serve a client request, passes it to the responsible component and
// adds the response header. All request handlers have the same signature, so that
// runtime/dispatcher.h can list them with their lanes. Owned by Node; loop thread only. Every
// `done` is called exactly once.
class ClientRequests {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  struct Ports {
    const raft::RaftConfig& config;
    const raft::RaftCore& core;
    const CommitApplier& applier;
    const KnownPeers& peers;
    const ServingState& serving_state;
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
    const Promotions& promotions;
    LogEndImage& log_end_image;
  };
  // `default_timeout` applies to requests without a deadline.
  ClientRequests(Ports ports, Duration default_timeout)
      : ports_(std::move(ports)),
        default_timeout_(default_timeout),
        renewals_({ports_.core, ports_.serving_state, ports_.controller, ports_.read_offsets}) {}

  SessionRenewals& renewals() { return renewals_; }
  void OnApplied() { downloads_.Reauthorize(ports_.access, *ports_.applier.image()); }

  void HandleCommand(Now now, controller::Command command, const RequestContext& context,
                     Done<controller::CommandReply> done);
  // Waits for a given position in the way that a command waits for its own write.
  void HandleAwaitApplied(Now now, const v1::AwaitAppliedRequest& request,
                          const RequestContext& context, Done<v1::AwaitAppliedResponse> done);
  // Answers a read on any node, no later than the caller's deadline. See v1::ReadOptions.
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
  void HandleFindPosition(Now now, const v1::FindPositionRequest& request,
                          const RequestContext& context, Done<v1::FindPositionResponse> done);
  // Changes the voter set or transfers leadership.
  void HandleQuorumChange(Now now, const QuorumCommand& command, const RequestContext& context,
                          Done<QuorumReply> done);
  // Takes a snapshot of the applied state. Works on any node.
  void HandleTriggerSnapshot(Now now, const v1::TriggerSnapshotRequest& request,
                             const RequestContext& context, Done<v1::TriggerSnapshotResponse> done);
  // Computes the digest of the applied state as a subscriber sees it. Works on any node.
  void HandleDigestMetadata(Now now, const v1::DigestMetadataRequest& request,
                            const RequestContext& context, Done<v1::DigestMetadataResponse> done);
  // Lists commits and their authors from the local log. Works on any node.
  void HandleListCommits(Now now, const v1::ListCommitsRequest& request,
                         const RequestContext& context, Done<v1::ListCommitsResponse> done);

  // Returns the source of a backup, which the caller encodes off this loop. Works on any node.
  void HandleDownloadBackup(Now now, const v1::DownloadBackupRequest& request,
                            const RequestContext& context, Done<BackupSource> done);

  // The active controller answers these two off this loop.
  void HandleDescribeBalance(Now now, const v1::DescribeBalanceRequest& request,
                             const RequestContext& context, Done<v1::DescribeBalanceResponse> done);
  void HandleCheckStop(Now now, const v1::CheckStopRequest& request, const RequestContext& context,
                       Done<v1::CheckStopResponse> done);
  void HandleReportSizes(Now now, v1::ReportSizesRequest request, const RequestContext& context,
                         Done<v1::ReportSizesResponse> done);
  // Takes the sizes that a broker has reported, or that were read from a Kafka broker.
  absl::Status HandleBrokerSizes(Now now, std::shared_ptr<const BrokerSizes> sizes);

  // Holds a call open (see v1::BrokerService.HoldSession). `hold` identifies it in HandleHoldEnded.
  void HandleHoldSession(Now now, const v1::HoldSessionRequest& request, controller::HoldId hold,
                         const RequestContext& context, Done<v1::HoldSessionResponse> done);
  void HandleHoldEnded(Now now, controller::HoldId hold, controller::HoldEnd how);

  // These two work on any node. They check no permission, so the listener that calls them must
  // authorize whatever it reveals. The committed image is a linearizable read.
  void HandleReadImage(Now now, Done<std::shared_ptr<const MetadataImage>> done);
  void HandleReadQuorum(Now now, Done<v1::DescribeQuorumResponse> done);
  // Reports that a Kafka broker is alive although it has sent this controller no heartbeat yet.
  void HandleBrokerAlive(Now now, BrokerId broker) {
    ports_.controller.ExtendFirstSession(now, broker);
  }
  // Reports that the Kafka listener considers a broker lost.
  void HandleBrokerLost(Now now, BrokerId broker, BrokerEpoch epoch) {
    ports_.controller.EndSession(now, broker, epoch);
  }
  // See controller::ListenerPulse.
  void HandleListenerPulse(Now now, Duration delay) {
    ports_.controller.NoteListenerPulse(now, delay);
  }
  // Reports the value of BrokerInfo.early_fencing.
  void HandleEarlyFencing(BrokerId broker, const std::string& text) {
    ports_.controller.NoteEarlyFencing(broker, text);
  }
  // Reports why the Kafka listener refuses the fetches of a broker.
  void HandleBrokerRefused(Now now, BrokerId broker, const absl::Status& why) {
    ports_.controller.NoteRefusal(now, broker, why);
  }
  // Reports that the Kafka listener has found a broker's log foreign or empty in `epoch`.
  void HandleBrokerLog(Now now, Epoch epoch, const BrokerLog& log) {
    if (ports_.serving_state.IsActiveController() && ports_.core.epoch() == epoch) {
      ports_.controller.NoteBrokerLog(now, log);
    }
  }
  // Makes an authorized change, and names `actor` in the audit log. REQUIRES: this node is active.
  void ChangeQuorum(Now now, const QuorumCommand& command, const RequestContext& context,
                    const std::string& actor, Done<QuorumReply> done);

 private:
  // In a Kafka cluster a new voter needs a Kafka listener, and an id that no broker has.
  absl::Status CheckKafkaVoter(NodeId node) const;
  TimePoint DeadlineOf(Now now, const RequestContext& context) const;
  v1::Position ToPosition(const OffsetAndEpoch& end) const;
  // Authorizes a request that is neither a command nor a read, using the locally committed ACLs.
  template <typename Request>
  AuthorizationResult AuthorizeLocally(const Request& request, const RequestContext& context) const;
  // Checks that this node is serving and that the caller is authorized.
  template <typename Request>
  absl::Status CheckMayAsk(const Request& request, const RequestContext& context) const;
  // Calls `go_on` once the applied state is as recent as `options` require.
  void WhenNewEnough(Now now, const std::string& cluster_id, const v1::ReadOptions& options,
                     const RequestContext& context, Done<controller::QueryReply> go_on);
  // Calls `ask` once this node has confirmed its leadership and authorized the request.
  template <typename Request, typename Response>
  void AskBalanceDriver(Now now, const Request& request, const RequestContext& context,
                        Done<Response> done,
                        std::function<void(controller::BalanceDriver&, Done<Response>)> ask);
  v1::BackupHead HeadOfBackup(Now now, const MetadataImage& image) const;
  BackupSource SourceOfBackup(Now now, const std::shared_ptr<const MetadataImage>& image,
                              const RequestContext& context);
  // Answers with the state at the end of the local log, which can include uncommitted records.
  void DownloadWholeLog(Now now, const v1::DownloadBackupRequest& request,
                        const RequestContext& context, Done<BackupSource> done);
  // Wraps `done` so that the reply gets this node's response header.
  template <typename T>
  Done<T> WithHeader(Done<T> done) const;
  v1::DescribeQuorumResponse DescribeOwnQuorum(Now now) const;

  const Ports ports_;
  const Duration default_timeout_;
  SessionRenewals renewals_;
  OpenDownloads downloads_;
};

}  // namespace kvorum
