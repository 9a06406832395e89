#include "server/controller/active_controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/controller/stored_reply.h"
#include "server/controller/write_reason.h"
#include "server/metadata/access/allowed_items.h"
#include "server/metadata/commands.h"
#include "server/metadata/features/features_commands.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_level.h"
#include "server/metadata/request_checks.h"

namespace kvorum::controller {
namespace {

// The limit on pending replies is this many times higher for broker reports than for client writes,
// so that a flood of writes cannot block the replies to brokers.
constexpr size_t kReportRoomFactor = 2;

// Calls `visit` with each broker whose registration `request` may change.
template <typename Request, typename Visitor>
void VisitRegistrations(const Request& request, const Visitor& visit) {
  if constexpr (requires { request.broker_id(); }) {
    visit(BrokerId(request.broker_id()));
  } else if constexpr (requires { request.operations(); }) {
    for (const v1::Operation& operation : request.operations()) {
      if (operation.has_unregister_broker()) {
        visit(BrokerId(operation.unregister_broker().broker_id()));
      }
    }
  }
}

template <typename Response>
void HideExplanations(Response& response) {
  if constexpr (requires { response.mutable_results(0)->clear_explanation(); }) {
    for (auto& result : *response.mutable_results()) {
      result.clear_explanation();
    }
  }
}

// Sets `domain` to that of `image`. Returns true if it changed.
template <typename Image>
bool Follow(const MetadataImage& image, SharedImage<Image>& domain) {
  const auto& newest = std::get<SharedImage<Image>>(image.images());
  return std::exchange(domain, newest) != newest;
}

}  // namespace

ActiveController::ActiveController(const ControllerConfig& config, uint64_t generation,
                                   LogAppender& log, Random random)
    : config_(config),
      generation_(generation),
      log_(log),
      random_(random),
      plan_(log, config.max_recent_changes, config.max_idle_interval),
      brokers_(config.broker_session_timeout, plan_,
               [this](BrokerId broker) { replies_.OnReport(broker); }),
      replies_(config_, generation, plan_, brokers_.sessions()),
      sessions_({config_, plan_, replies_, [this](Now now) { return MakeContext(now); }}),
      requests_(config.requests, plan_),
      balancing_(config.leader_balance_interval, config.leader_balance_max_changes,
                 &BalanceLeaders),
      unclean_elections_(config.unclean_election_interval, config.leader_balance_max_changes,
                         &ElectUncleanly) {}

void ActiveController::Activate(Now now, Epoch epoch, ImagePtr committed) {
  other_unclean_elections_ = committed->topics().unclean_elections;
  Follow(*committed, committed_brokers_);
  Follow(*committed, committed_acls_);
  plan_.Start(now, epoch, std::move(committed));
  replies_.Start();
  requests_.Start(now.now);
  brokers_.Start(now.now);
  sessions_.Start(now.now);
  balancing_.Start(now.now);
  unclean_elections_.Start(now.now);
  MaybeBootstrap(now);
  MaybeUpdateKafkaQuorum(now);
}

void ActiveController::MaybeUpdateKafkaQuorum(Now now) {
  if (!plan_.latest()->kafka().is_enabled()) {
    return;
  }
  if (auto record = UpdateKafkaQuorum(plan_.latest()->kafka(), log_.voter_levels())) {
    plan_.AppendBatch(now, {*std::move(record)});
  }
}

void ActiveController::MaybeBootstrap(Now now) {
  // Bootstrap only an empty image. A log without a level is at the first level, and raising it
  // automatically would stop the older nodes during a rolling upgrade.
  v1::MetadataRecord first;
  if (config_.bootstrap_metadata_level == 0 ||
      ImageCursor(plan_.latest(), Audience::kControllers).Next(first)) {
    return;
  }
  const std::vector<VoterLevels> voters = log_.voter_levels();
  if (std::all_of(voters.begin(), voters.end(), [this](const VoterLevels& voter) {
        return !voter.levels.has_value() ||
               voter.levels->Contains(config_.bootstrap_metadata_level);
      })) {
    plan_.AppendBatch(now, BootstrapRecords(config_.bootstrap_metadata_level));
  }
}

void ActiveController::Deactivate() {
  if (!is_active()) {
    return;
  }
  past_unclean_elections_ = unclean_elections();
  replies_.InterruptWaits();
  brokers_.Stop();
  sessions_.Stop();
  plan_.Stop();
  balancing_.Stop();
  unclean_elections_.Stop();
  replies_.FailPending();
  audit_.OnDeactivated();
}

int64_t ActiveController::unclean_elections() const {
  return past_unclean_elections_ +
         (is_active() ? latest()->topics().unclean_elections - other_unclean_elections_ : 0);
}

void ActiveController::StopFencing() {
  brokers_.StopFencing();
  replies_.StopWaitingForBrokers();
  sessions_.EndWaits(kNever);
}

// --- writes ---

CommandContext ActiveController::MakeContext(Now now, const Caller* caller) {
  return {.image = *plan_.latest(),
          .next_offset = log_.log_end_offset(),
          .wall_ms = now.wall_ms,
          .random = random_,
          .liveness = brokers_.sessions(),
          .voters = [this] { return log_.voter_levels(); },
          .limits = config_.limits,
          .generation = generation_,
          .principal = caller == nullptr ? std::string_view() : std::string_view(caller->principal),
          .policy = config_.policy,
          .access = &config_.access,
          .caller = caller};
}

absl::Status ActiveController::CheckAdmits(Now now, TimePoint deadline) const {
  if (replies_.size() >= config_.max_pending_replies) {
    return MakeError(
        ErrorReason::CLASS_SHED,
        fmt::format("{} writes are in flight, which is this controller's limit; try again later",
                    config_.max_pending_replies));
  }
  if (deadline <= now.now) {
    // The caller has stopped waiting, and executing the request would only add to the overload.
    absl::Status status = MakeError(ErrorReason::REQUEST_TIMED_OUT,
                                    "the deadline passed before the request was processed");
    SetErrorFact(status, "outcome", OutcomeName(Outcome::kNotExecuted));
    return status;
  }
  return absl::OkStatus();
}

void ActiveController::HandleCommand(Now now, const Command& command, RequestContext context,
                                     Done<CommandReply> done) {
  brokers_.Advance(now.now);
  context.deadline = DeadlineOr(now, context.deadline);
  if (absl::Status status = CheckAdmits(now, context.deadline); !status.ok()) {
    done(std::move(status));
    return;
  }
  std::visit([&](const auto& request) { Write(now, request, context, std::move(done)); }, command);
  sessions_.WakeWaiters(now);
}

template <typename Request>
void ActiveController::Write(Now now, const Request& request, const RequestContext& context,
                             Done<CommandReply> done) {
  const v1::WriteOptions& options = request.options();
  if (absl::Status status = CheckWriteOptions(options); !status.ok()) {
    done(std::move(status));  // depends only on the request
    return;
  }
  const absl::StatusOr<AppliedWait> wait = ParseAppliedWait(options);
  const absl::StatusOr<std::optional<Uuid>> id = ParseRequestId(options);
  if (!wait.ok() || !id.ok()) {
    done(wait.ok() ? id.status() : wait.status());
    return;
  }
  // Authorize against the plan, which orders writes and permission changes, so that permissions
  // cannot change between the check and the write.
  AuthorizationResult judgement =
      Authorize(config_.access, AuthorizationContext(*plan_.latest()), context.caller, request);
  KVORUM_MUTANT(JudgedByCommitted,
                judgement = Authorize(config_.access, AuthorizationContext(*plan_.committed()),
                                      context.caller, request));
  const bool may_wait = judgement.status.ok() && !options.validate_only();
  const auto reserved =
      may_wait ? replies_.Reserve(*wait, context) : DeferredReplies::BrokerWaitPtr();
  if (!reserved.ok()) {
    done(reserved.status());
    return;
  }
  using Response = decltype(kvorum::Execute(MakeContext(now), request)->response);
  absl::StatusOr<Decided<Response>> decided =
      FindOrAppend<Response>(now, request, {context, judgement}, *id);
  if (GetErrorReason(decided.status()) == ErrorReason::DISK_SPACE_LOW) {
    done(std::move(decided).status());  // holds whether or not the plan commits
    return;
  }
  if (!decided.ok()) {
    // The error depends on state that may be uncommitted, so the reply waits for the commit
    // (Kafka's ControllerWriteEvent.run).
    replies_.Send<CommandReply>(std::move(decided).status(), context.deadline, std::move(done));
    return;
  }
  if (judgement.hides_explanations) {
    HideExplanations(decided->response);
  }
  if (*reserved == nullptr) {
    replies_.Send<CommandReply>(CommandReply(std::move(decided->response)), context.deadline,
                                std::move(done));
    return;
  }
  brokers_.NoteAwaitedWrite(decided->end.offset);
  replies_.WhenApplied(
      replies_.ToPosition(decided->end), *reserved,
      WithPropagation(std::move(decided->response), judgement.hides_brokers, std::move(done)));
}

template <typename Response, typename Request>
absl::StatusOr<ActiveController::Decided<Response>> ActiveController::FindOrAppend(
    Now now, const Request& request, const Admission& admission, const std::optional<Uuid>& id) {
  const AuthorizationResult& judgement = admission.judgement;
  if (!id.has_value() || request.options().validate_only()) {
    KVORUM_RETURN_IF_ERROR(judgement.status);
    return Append<Response>(now, request, admission, std::nullopt);
  }
  const RequestIdentity identity = IdentityOf(*id, BodyHash(request), admission.context);
  const auto found = requests_.Find(identity);
  const v1::CompletedRequestRecord* completed = found.ok() ? *found : nullptr;
  KVORUM_MUTANT(RetryTwice, completed = nullptr);
  if (completed == nullptr) {
    KVORUM_RETURN_IF_ERROR(requests_.CheckWithinWindow(now, identity, request.options()));
    KVORUM_RETURN_IF_ERROR(judgement.status);
    KVORUM_RETURN_IF_ERROR(found.status());
    return Append<Response>(now, request, admission, identity);
  }
  // If the first attempt is not committed yet, the retry waits for the same commit.
  Decided<Response> decided{{}, {Offset(completed->offset() + 1), Epoch(completed->epoch())}};
  KVORUM_CHECK(decided.response.ParseFromString(completed->reply()),
               "the reply stored for request {} is malformed", *id);
  if (!judgement.status.ok() || !WasRefusedBefore(judgement.items, decided.response)) {
    return MakeError(ErrorReason::OUTCOME_UNKNOWN,
                     "the caller's permissions have changed since an earlier attempt of this "
                     "request, so the outcome of that attempt cannot be returned");
  }
  RestoreRefusedItems(request, judgement.items, decided.response);
  return decided;
}

template <typename Response, typename Request>
absl::StatusOr<ActiveController::Decided<Response>> ActiveController::Append(
    Now now, const Request& request, const Admission& admission,
    const std::optional<RequestIdentity>& identity) {
  absl::StatusOr<CommandResult<Response>> decision = Decide<Response>(now, request, admission);
  brokers_.NoteDecision(now, request, decision.status());
  KVORUM_ASSIGN_OR_RETURN(CommandResult<Response> result, std::move(decision));
  if (!result.records.empty() && !request.options().validate_only()) {
    if (identity.has_value()) {
      std::string reply =
          requests_.has_owners()  // older controllers cannot restore refused items
              ? EncodeStoredReply<Request>(result.response, admission.judgement.items)
              : result.response.SerializeAsString();
      KVORUM_RETURN_IF_ERROR(requests_.Remember(now, *identity, std::move(reply), result.records));
    }
    audit_.Note(admission.context.caller.get(), result.records, *plan_.latest(),
                log_.log_end_offset());
    sessions_.BeforeAppend(now.now, result.records);
    plan_.AppendRecords(now, std::move(result.records), result.is_atomic);
    VisitRegistrations(request,
                       [&](BrokerId broker) { brokers_.OnRegistrationChanged(now, broker); });
    if constexpr (std::is_same_v<Request, v1::EnableKafkaRequest>) {
      MaybeUpdateKafkaQuorum(now);
    }
  }
  return Decided<Response>{std::move(result.response), plan_.latest()->provenance().position()};
}

template <typename Response, typename Request>
absl::StatusOr<CommandResult<Response>> ActiveController::Decide(Now now, const Request& request,
                                                                 const Admission& admission) {
  const v1::WriteOptions& options = request.options();
  const MetadataImage& image = *plan_.latest();
  if (absl::Status room = log_.CheckGrowth();
      !room.ok() && !options.validate_only() && MayGrow(request, image)) {
    return room;
  }
  if (options.has_if_unchanged_since()) {
    KVORUM_RETURN_IF_ERROR(log_.CheckIsOnLog(options.if_unchanged_since()));
  }
  KVORUM_ASSIGN_OR_RETURN(
      CommandResult<Response> result,
      ExecuteAllowed(admission.judgement.items, MakeContext(now, admission.context.caller.get()),
                     request));
  if (options.has_if_unchanged_since()) {
    KVORUM_RETURN_IF_ERROR(plan_.changes().CheckUnchanged(
        result.records, image, Offset(options.if_unchanged_since().offset())));
  }
  AddReason(request, admission.context.caller.get(), image.features().metadata_level(),
            result.records);
  KVORUM_RETURN_IF_ERROR(CheckLevelAllows(result.records, image.features().metadata_level()));
  return result;
}

// --- client sessions ---

void ActiveController::HandleRenewSession(Now now, const v1::RenewSessionRequest& request,
                                          const RequestContext& context,
                                          Done<v1::RenewSessionResponse> done) {
  if (absl::Status status = sessions_.Renew(now, request, context.caller); !status.ok()) {
    ReplyToReport<v1::RenewSessionResponse>(now, std::move(status), std::move(done));
  } else {
    done(v1::RenewSessionResponse());  // holds whether or not the plan commits
  }
}

void ActiveController::HandleAcquireLock(Now now, const v1::AcquireLockRequest& request,
                                         RequestContext context,
                                         Done<v1::AcquireLockResponse> done) {
  if (context.deadline == kNever) {
    context.deadline = DeadlineOr(now, kNever) + kMaxWaitTimeout;
  }
  if (absl::Status status = CheckAdmits(now, context.deadline); !status.ok()) {
    done(std::move(status));
    return;
  }
  sessions_.Acquire(now, request, context, std::move(done));
}

// --- brokers ---

absl::Status ActiveController::CheckReport(const BrokerReport& report,
                                           const RequestContext& context) const {
  return std::visit(
      [&](const auto& request) {
        return Authorize(config_.access, AuthorizationContext(*plan_.latest()), context.caller,
                         request)
            .status;
      },
      report);
}

void ActiveController::HandleBrokerReport(Now now, const BrokerReport& report,
                                          const RequestContext& context,
                                          Done<BrokerReportReply> done) {
  brokers_.Advance(now.now);
  if (absl::Status status = CheckReport(report, context); !status.ok()) {
    ReplyToReport<BrokerReportReply>(now, std::move(status), std::move(done));
    return;
  }
  // The report counts as contact even if too many replies are pending.
  ReplyToReport(now, brokers_.HandleReport(now, report), std::move(done));
}

template <typename T>
void ActiveController::ReplyToReport(Now now, absl::StatusOr<T> reply, Done<T> done) {
  if (replies_.size() >= kReportRoomFactor * config_.max_pending_replies) {
    done(MakeError(
        ErrorReason::CLASS_SHED,
        fmt::format("{} replies are waiting, which is this controller's limit; try again later",
                    replies_.size())));
    return;
  }
  replies_.Send(std::move(reply), DeadlineOr(now, kNever), std::move(done));
}

void ActiveController::NoteRefusedReport(Now now, const BrokerReport& report,
                                         const RequestContext& context) {
  brokers_.Advance(now.now);
  if (CheckReport(report, context).ok()) {
    brokers_.NoteRefusedReport(report);
  }
}

void ActiveController::HandleHoldSession(Now now, const v1::HoldSessionRequest& request,
                                         HoldId hold, const RequestContext& context,
                                         Done<v1::HoldSessionResponse> done) {
  brokers_.Advance(now.now);
  absl::Status status =
      Authorize(config_.access, AuthorizationContext(*plan_.latest()), context.caller, request)
          .status;
  status.Update(
      brokers_.CheckSender(request.broker_id(), request.broker_epoch(), /*applied_offset=*/0));
  if (status.ok()) {
    brokers_.Hold(request, hold, context.caller, std::move(done));
  } else {
    ReplyToReport<v1::HoldSessionResponse>(now, std::move(status), std::move(done));
  }
}

void ActiveController::ExtendFirstSession(Now now, BrokerId broker) {
  if (is_active()) {
    brokers_.Advance(now.now);
    brokers_.ExtendFirstSession(broker);
    brokers_.NoteRunning(broker);
  }
}

void ActiveController::OnHoldEnded(Now now, HoldId hold, HoldEnd how) {
  brokers_.Advance(now.now);
  brokers_.OnHoldEnded(hold, how);
}

void ActiveController::AwaitApplied(Now now, const v1::Position& position, const AppliedWait& wait,
                                    RequestContext context, Done<v1::Propagation> done) {
  context.deadline = DeadlineOr(now, context.deadline);
  brokers_.Advance(now.now);
  brokers_.NoteAwaitedWrite(Offset(position.offset()));
  replies_.AwaitApplied(position, wait, context, std::move(done));
}

// --- commits and time ---

void ActiveController::OnCommitted(Now now, ImagePtr committed) {
  if (!is_active()) {
    return;
  }
  plan_.OnCommitted(std::move(committed));
  brokers_.Advance(now.now);
  brokers_.OnCommitted();
  audit_.OnCommitted(plan_.committed_end());
  if (Follow(*plan_.committed(), committed_brokers_)) {
    replies_.OnBrokersChanged();
  }
  if (config_.access.authorization == Authorization::kOn &&
      Follow(*plan_.committed(), committed_acls_)) {
    brokers_.EndHoldsIf([this](BrokerId broker, const CallerPtr& caller) {
      return !Authorizer(plan_.committed()->acls(), *caller).AllowsToBe(broker);
    });
  }
  replies_.OnCommitted();
}

void ActiveController::ExpireWaits(Now now) {
  if (is_active()) {
    brokers_.Advance(now.now);
    sessions_.EndWaits(now.now);
    replies_.Expire(now.now);
  }
}

void ActiveController::HandleTimer(Now now) {
  if (!is_active()) {
    return;
  }
  ExpireWaits(now);
  if (now.now >= brokers_.NextDeadline()) {
    replies_.OnBrokersChanged();  // a rejoining broker may have become unreachable
    brokers_.CheckSessions(now);
  }
  sessions_.ExpireSessions(now);
  MaybeUpdateKafkaQuorum(now);
  for (PartitionSweep* sweep : {&balancing_, &unclean_elections_}) {
    if (now.now >= sweep->NextDeadline()) {
      plan_.AppendIfAny(now, sweep->Step(now.now, *plan_.latest()));
    }
  }
  if (now.now >= plan_.next_idle_record()) {
    plan_.AppendBatch(now, {requests_.IdleRecord(now)});
  }
}

TimePoint ActiveController::NextExpiry() const {
  return is_active() ? std::min(replies_.NextDeadline(), sessions_.NextWaitEnd()) : kNever;
}

TimePoint ActiveController::NextDeadline() const {
  return is_active() ? std::min({NextExpiry(), sessions_.NextSessionExpiry(),
                                 brokers_.NextDeadline(), plan_.next_idle_record(),
                                 balancing_.NextDeadline(), unclean_elections_.NextDeadline()})
                     : kNever;
}

}  // namespace kvorum::controller
