#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/random.h"
#include "server/base/time.h"
#include "server/controller/applied_wait.h"
#include "server/controller/audit_trail.h"
#include "server/controller/broker_supervisor.h"
#include "server/controller/client_sessions.h"
#include "server/controller/commands.h"
#include "server/controller/controller_config.h"
#include "server/controller/deferred_replies.h"
#include "server/controller/log_appender.h"
#include "server/controller/partition_sweep.h"
#include "server/controller/plan.h"
#include "server/controller/request_context.h"
#include "server/controller/request_history.h"
#include "server/metadata/command.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::controller {

// What only the leader does: decides commands on the plan, appends what they decide, replies when
// that is committed, and watches the brokers. Exists on every node, acts only between Activate and
// Deactivate. Owned by Node; loop thread only. Deterministic.
class ActiveController {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;
  using ImagePtr = std::shared_ptr<const MetadataImage>;

  ActiveController(const ControllerConfig& config, uint64_t generation, LogAppender& log,
                   Random random);

  // Leadership of `epoch` is committed and `committed` holds everything before it (Kafka:
  // maybeFireLeaderChange), so planning starts from it.
  void Activate(Now now, Epoch epoch, ImagePtr committed);
  // Leadership is lost: what was appended may or may not be committed (OUTCOME_UNKNOWN).
  void Deactivate();
  // This node is stopping and refuses heartbeats: until the next activation no broker is fenced for
  // its silence. Waits for brokers end, since no report would end them.
  void StopFencing();
  // The node refused `report`, since for now it appends nothing: its leadership goes elsewhere, or
  // its disk is full. The report is a sign of life all the same. REQUIRES: is_active().
  void NoteRefusedReport(Now now, const BrokerReport& report, const RequestContext& context);
  bool is_active() const { return plan_.is_started(); }
  Epoch epoch() const { return plan_.epoch(); }  // of the present or last activation

  // Called with the time from a commit until every broker had applied it: one commit at a time.
  void SetPropagationObserver(std::function<void(Duration)> observer) {
    replies_.SetPropagationObserver(std::move(observer));
  }

  // Called with a line for each committed change of access control, credentials and features.
  void SetAuditObserver(AuditTrail::Observer tell) { audit_.SetObserver(std::move(tell)); }

  // --- requests. REQUIRES: is_active() ---
  // A broker keeps this call open: `done` comes when the controller ends it, or after the caller
  // did.
  void HandleHoldSession(Now now, const v1::HoldSessionRequest& request, HoldId hold,
                         const RequestContext& context, Done<v1::HoldSessionResponse> done);
  void HandleCommand(Now now, const Command& command, RequestContext context,
                     Done<CommandReply> done);
  void HandleBrokerReport(Now now, const BrokerReport& report, const RequestContext& context,
                          Done<BrokerReportReply> done);
  // REQUIRES also: the leadership was confirmed after the request arrived. Appends nothing.
  void HandleRenewSession(Now now, const v1::RenewSessionRequest& request,
                          const RequestContext& context, Done<v1::RenewSessionResponse> done);
  void HandleAcquireLock(Now now, const v1::AcquireLockRequest& request, RequestContext context,
                         Done<v1::AcquireLockResponse> done);
  // The propagation of everything below `position`, which is a place in the log.
  void AwaitApplied(Now now, const v1::Position& position, const AppliedWait& wait,
                    TimePoint deadline, Done<v1::Propagation> done);

  // --- what happens meanwhile ---
  // The call of HandleHoldSession is over, from outside. Unknown ones are passed over.
  void OnHoldEnded(Now now, HoldId hold, HoldEnd how);
  // See BrokerSupervisor::ExtendFirstSession. Does nothing on a standby.
  void ExtendFirstSession(Now now, BrokerId broker);
  void OnCommitted(Now now, ImagePtr committed);
  // Lets go of the committed image, so that it is changed in place instead of copied. The next call
  // must be OnCommitted.
  void BeforeCommit() { plan_.ReleaseCommitted(); }
  void HandleTimer(Now now);
  TimePoint NextDeadline() const;
  // The part of HandleTimer that appends nothing: whoever waited long enough is told.
  void ExpireWaits(Now now);
  TimePoint NextExpiry() const;

  // Soft state for queries; null on standbys, which do not have it.
  const BrokerLiveness* liveness() const { return is_active() ? &brokers_.sessions() : nullptr; }
  const ImagePtr& latest() const { return plan_.latest(); }  // null on standbys
  size_t pending_replies() const { return replies_.size(); }
  // What this controller did while it was the active one, since the process began.
  int64_t expired_sessions() const { return brokers_.expired_sessions(); }
  int64_t unclean_elections() const;

 private:
  // A decided mutation: its reply, and the end of the log that holds it.
  template <typename Response>
  struct Decided {
    Response response;
    OffsetAndEpoch end;
  };

  // Who asks for a write, and what of it they may have.
  struct Admission {
    const RequestContext& context;
    const AuthorizationResult& judgement;
  };

  // A write passes through these in turn: what it asks for beside its change is checked, and
  // whether the caller may have it; its reply is found if this is a retry; its records are decided,
  // by the command's Execute, and appended.
  template <typename Request>
  void Write(Now now, const Request& request, const RequestContext& context,
             Done<CommandReply> done);
  template <typename Response, typename Request>
  absl::StatusOr<Decided<Response>> FindOrAppend(Now now, const Request& request,
                                                 const Admission& admission,
                                                 const std::optional<Uuid>& id);
  template <typename Response, typename Request>
  absl::StatusOr<Decided<Response>> Append(Now now, const Request& request,
                                           const Admission& admission,
                                           const std::optional<RequestIdentity>& identity);
  template <typename Response, typename Request>
  absl::StatusOr<CommandResult<Response>> Decide(Now now, const Request& request,
                                                 const Admission& admission);

  // When everything that it was decided on is committed.
  template <typename T>
  void ReplyToReport(Now now, absl::StatusOr<T> reply, Done<T> done);

  // Whether the caller may say what `report` says.
  absl::Status CheckReport(const BrokerReport& report, const RequestContext& context) const;

  // Whether there is room and time for one more write.
  absl::Status CheckAdmits(Now now, TimePoint deadline) const;

  CommandContext MakeContext(Now now, const Caller* caller = nullptr);
  void MaybeBootstrap(Now now);
  // In a Kafka cluster, tells the brokers about a change of the voters or their addresses.
  void MaybeUpdateKafkaQuorum(Now now);
  TimePoint DeadlineOr(Now now, TimePoint deadline) const {
    return deadline == kNever ? now.now + config_.default_command_timeout : deadline;
  }

  const ControllerConfig config_;
  const uint64_t generation_;
  LogAppender& log_;
  Random random_;
  Plan plan_;
  // As last committed, to tell whether a commit changed them.
  SharedImage<BrokersImage> committed_brokers_;
  SharedImage<AclsImage> committed_acls_;
  BrokerSupervisor brokers_;
  DeferredReplies replies_;
  ClientSessions sessions_;
  RequestHistory requests_;
  AuditTrail audit_;
  PartitionSweep balancing_;
  PartitionSweep unclean_elections_;
  int64_t other_unclean_elections_ = 0;  // of latest(), but not of this activation
  int64_t past_unclean_elections_ = 0;   // of activations that are over
};

}  // namespace kvorum::controller
