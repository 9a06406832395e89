#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/random.h"
#include "server/base/time.h"
#include "server/commands/common/command.h"
#include "server/controller/applied_wait.h"
#include "server/controller/audit_trail.h"
#include "server/controller/broker_supervisor.h"
#include "server/controller/client_sessions.h"
#include "server/controller/commands.h"
#include "server/controller/controller_config.h"
#include "server/controller/deferred_replies.h"
#include "server/controller/expiring_entries.h"
#include "server/controller/mutation_quotas.h"
#include "server/controller/partition_sweep.h"
#include "server/controller/request_context.h"
#include "server/controller/request_history.h"
#include "server/controller/write_tracer.h"
#include "server/leader/leader_duty.h"
#include "server/leader/log_appender.h"
#include "server/leader/plan.h"
#include "server/metadata/metadata_image.h"
#include "server/shards/shard_manager.h"

namespace kvorum::controller {

class BalanceDriver;
class TenantDuty;

// Does the leader's work: executes commands against the plan, appends their records, replies once
// they are committed, and supervises the brokers. It exists on every node but acts only between
// Activate and Deactivate. Owned by Node; loop thread only. Deterministic.
class ActiveController {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;
  using ImagePtr = std::shared_ptr<const MetadataImage>;

  ActiveController(const ControllerConfig& config, uint64_t generation, LogAppender& log,
                   Random random);
  ~ActiveController();

  // Starts planning from `committed`. Called once the leadership of `epoch` is committed and
  // `committed` holds all earlier records (Kafka: maybeFireLeaderChange). The controller stays
  // inactive if it must raise the metadata level and cannot.
  void Activate(Now now, Epoch epoch, ImagePtr committed);
  // Returns why the last call of Activate left the controller inactive, or OK.
  const absl::Status& raise_obstacle() const { return raise_obstacle_; }
  // Handles the loss of leadership. Pending writes fail with OUTCOME_UNKNOWN.
  void Deactivate();
  // Stops fencing brokers for missed heartbeats until the next activation, because this node is
  // shutting down and refuses heartbeats. Also ends the waits for brokers, which no report would
  // end.
  void StopFencing();
  // Counts `report` as contact with its broker, although the node refused it because of a
  // leadership transfer or a full disk. REQUIRES: is_active().
  void NoteRefusedReport(Now now, const BrokerReport& report, const RequestContext& context);
  bool is_active() const { return plan_.is_started(); }
  bool IsActiveIn(Epoch current) const { return is_active() && epoch() == current; }
  uint64_t generation() const { return generation_; }
  Epoch epoch() const { return plan_.epoch(); }  // of the current or last activation

  // Sets the observer of the time from a commit until all brokers have applied it. One commit is
  // measured at a time.
  void SetPropagationObserver(std::function<void(Duration)> observer) {
    replies_.SetPropagationObserver(std::move(observer));
  }

  // Sets the observer that gets a line with the timeline of a slow write.
  void SetSlowWriteObserver(WriteTracer::Observer tell) {
    tracer_.SetSlowWriteObserver(std::move(tell));
  }
  // Adds this turn's appends and the voters' progress to the timelines of writes. Call it before
  // the turn's commits are applied.
  void TraceTurn(Now now);

  // Sets the observer that gets a line for each committed change to ACLs, credentials or features.
  void SetAuditObserver(AuditTrail::Observer on_change, AuditTrail::Observer on_violation) {
    audit_.SetObservers(std::move(on_change), std::move(on_violation));
  }
  void SetFenceObserver(BrokerSupervisor::FenceObserver tell) {
    brokers_.SetFenceObserver(std::move(tell));
  }
  void SetServiceObserver(shards::ShardManager::Observer tell) {
    shards_.SetObserver(std::move(tell));
  }

  // --- requests. REQUIRES: is_active() ---
  // Handles a call that a broker keeps open. `done` runs when either side has ended the call.
  void HandleHoldSession(Now now, const v1::HoldSessionRequest& request, HoldId hold,
                         const RequestContext& context, Done<v1::HoldSessionResponse> done);
  void HandleCommand(Now now, const Command& command, RequestContext context,
                     Done<CommandReply> done);
  void HandleBrokerReport(Now now, const BrokerReport& report, const RequestContext& context,
                          Done<BrokerReportReply> done);
  // Keeps a session from ending while its renewal waits for the confirmation of the leadership.
  void ExtendSession(Now now, const v1::RenewSessionRequest& request, const CallerPtr& caller) {
    sessions_.Extend(now, request, caller);
  }
  // Appends nothing. Also REQUIRES: the leadership was confirmed after the request arrived.
  void HandleRenewSession(Now now, const v1::RenewSessionRequest& request,
                          const RequestContext& context, Done<v1::RenewSessionResponse> done);
  void HandleAcquireLock(Now now, const v1::AcquireLockRequest& request, RequestContext context,
                         Done<v1::AcquireLockResponse> done);
  // Waits for brokers to apply all records below `position`, which must be in the log.
  void AwaitApplied(Now now, const v1::Position& position, const AppliedWait& wait,
                    RequestContext context, Done<v1::Propagation> done);
  // Sends an error that was decided on this node's log, once the leadership is confirmed.
  void Refuse(Now now, absl::Status error, const RequestContext& context,
              Done<v1::Propagation> done);

  // --- events ---
  // Handles a HoldSession call that was ended externally. Ignores an unknown `hold`.
  void OnHoldEnded(Now now, HoldId hold, HoldEnd how);
  // Takes a sign of life that the Kafka listener has seen. See BrokerSupervisor::ExtendFirstSession
  // and NoteRunning. Does nothing on a standby.
  void ExtendFirstSession(Now now, BrokerId broker);
  void EndSession(Now now, BrokerId broker, BrokerEpoch epoch) {
    brokers_.EndSession(now.now, broker, epoch);
  }
  void NoteRefusal(Now now, BrokerId broker, const absl::Status& why) {
    brokers_.NoteRefusal(now, broker, why);
  }
  void NoteListenerPulse(Now now, Duration delay) { brokers_.NoteListenerPulse(now.now, delay); }
  void NoteEarlyFencing(BrokerId broker, const std::string& text) {
    brokers_.NoteEarlyFencing(broker, text);
  }
  // Records that a Kafka broker's log is foreign or empty. REQUIRES: is_active().
  void NoteBrokerLog(Now now, const BrokerLog& log);
  void OnCommitted(Now now, ImagePtr committed);
  // Releases the committed image, so that it can be updated in place instead of copied. The next
  // call must be OnCommitted.
  void BeforeCommit() { plan_.ReleaseCommitted(); }
  void HandleTimer(Now now);
  TimePoint NextDeadline() const;
  // Answers the waits that have timed out. This is the part of HandleTimer that appends nothing.
  void ExpireWaits(Now now);
  TimePoint NextExpiry() const;

  // Returns the brokers' soft state for queries, or null on a standby.
  const BrokerLiveness* liveness() const { return is_active() ? &brokers_.sessions() : nullptr; }
  // Returns the soft state of exclusive topics for queries, or null on a standby.
  const shards::NodeReports* shard_reports() const {
    return is_active() ? &shards_.reports() : nullptr;
  }
  // Adds the exclusive topics, the wait for lost locks and the tenants' room to `status`.
  // REQUIRES: is_active().
  void DescribeDuties(Now now, const MetadataImage& image, v1::DataPlaneStatus& status) const;
  const ImagePtr& latest() const { return plan_.latest(); }  // null on standbys
  BalanceDriver& balance() { return *balance_; }
  const BalanceDriver& balance() const { return *balance_; }
  TenantDuty& tenants() { return *tenants_; }
  size_t pending_replies() const { return replies_.size(); }
  // These counters cover all activations since the process started.
  int64_t expired_sessions() const { return brokers_.expired_sessions(); }
  int64_t policy_warnings() const { return audit_.policy_warnings(); }
  int64_t unclean_elections() const;

 private:
  // An executed mutation: its reply and the end of the log that contains its records.
  template <typename Response>
  struct Decided {
    Response response;
    OffsetAndEpoch end;
  };

  // The caller of a write and the result of authorizing it.
  struct Admission {
    const Command& command;
    const RequestContext& context;
    const AuthorizationResult& authorization;
    CommandAccount& account;
  };

  // A write is processed in this order: validate its options, authorize it, look up the stored
  // reply if it is a retry, and otherwise run the command's Execute and append the records.
  template <typename Request>
  void Write(Now now, const Command& command, const Request& request, const RequestContext& context,
             const DeferredReplies::Arrival& arrival, Done<CommandReply> done);
  template <typename Response, typename Request>
  absl::StatusOr<Decided<Response>> FindOrAppend(Now now, const Request& request,
                                                 const Admission& admission,
                                                 const std::optional<Uuid>& id);
  // Like Append, but also records an error or an empty result (metadata rule R2).
  template <typename Response, typename Request>
  absl::StatusOr<Decided<Response>> AppendRetry(Now now, const Request& request,
                                                const Admission& admission,
                                                const RequestIdentity& identity);
  template <typename Response, typename Request>
  absl::StatusOr<Decided<Response>> Append(Now now, const Request& request,
                                           const Admission& admission,
                                           const std::optional<RequestIdentity>& identity);
  template <typename Response, typename Request>
  absl::StatusOr<CommandResult<Response>> Decide(Now now, const Request& request,
                                                 const Admission& admission);

  // Appends the records of a command, and shows them to the duties.
  void AppendForCommand(Now now, const Command& command, std::vector<v1::MetadataRecord> records,
                        bool is_atomic);

  // A renewal has its own path, in lease_renewal.cc.
  void Write(Now now, const Command& command, const v1::ClaimPartitionsRequest& request,
             const RequestContext& context, const DeferredReplies::Arrival& arrival,
             Done<CommandReply> done);
  absl::StatusOr<CommandReply> RenewLease(Now now, const Command& command,
                                          const v1::ClaimPartitionsRequest& request,
                                          const RequestContext& context);

  // Sends `reply` once the state that it depends on is committed. An error also waits for a
  // confirmation of the leadership.
  template <typename T>
  void ReplyToReport(Now now, absl::StatusOr<T> reply, Done<T> done);

  // Returns OK if the caller is authorized to send `report`.
  absl::Status CheckReport(const BrokerReport& report, const RequestContext& context) const;

  // Returns OK if there is capacity for another write and its deadline has not passed.
  absl::Status CheckAdmits(Now now, TimePoint deadline) const;

  CommandContext MakeContext(Now now, const Caller* caller = nullptr);
  CommandAccount MakeAccount(Now now, const RequestContext& context);
  void OnBrokerProgress(BrokerId broker);
  bool MustRaiseLevel(const MetadataImage& image) const;
  absl::Status CheckLevelRaise(const MetadataImage& image) const;
  // Gives a new log its level, or raises the level of an earlier release's log.
  void MaybeRaiseLevel(Now now);
  // In a Kafka cluster, tells the brokers about a change of the voters or their addresses.
  void UpdateKafkaRecords(Now now);
  TimePoint DeadlineOr(Now now, TimePoint deadline) const {
    return deadline == kNever ? now.now + config_.default_command_timeout : deadline;
  }

  const ControllerConfig config_;
  const uint64_t generation_;
  LogAppender& log_;
  Random random_;
  Plan plan_;
  // The last committed images, used to detect whether a commit changed them.
  SharedImage<BrokersImage> committed_brokers_;
  SharedImage<AclsImage> committed_acls_;
  WriteTracer tracer_{[this] { return brokers_.sessions().now(); }};
  BrokerSupervisor brokers_;
  DeferredReplies replies_;
  ClientSessions sessions_;
  shards::ShardManager shards_;
  RequestHistory requests_;
  ExpiringEntries expiring_{plan_};
  AuditTrail audit_;
  MutationQuotas mutation_quotas_;
  PartitionSweep balancing_;
  PartitionSweep unclean_elections_;
  const std::unique_ptr<BalanceDriver> balance_;
  const std::unique_ptr<TenantDuty> tenants_;
  const std::vector<LeaderDuty*> duties_;  // members, in the order in which they are called
  absl::Status raise_obstacle_;
  int64_t other_unclean_elections_ = 0;  // in latest(), but from before this activation
  int64_t past_unclean_elections_ = 0;   // from earlier activations
};

}  // namespace kvorum::controller
