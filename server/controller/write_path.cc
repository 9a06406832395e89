// The part of ActiveController that authorizes, executes and appends commands.

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/access/allowed_items.h"
#include "server/commands/commands.h"
#include "server/commands/kafka/batch_limit.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/controller/active_controller.h"
#include "server/controller/stored_reply.h"
#include "server/controller/tenant_duty.h"
#include "server/controller/write_reason.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/metadata_level.h"

namespace kvorum::controller {
namespace {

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

// Returns an error if the caller may execute no part of `request`.
template <typename Request>
absl::Status CheckAnythingAllowed(const Request& request,
                                  const AuthorizationResult& authorization) {
  if constexpr (IsAuthorizedByItem<Request>) {
    if (Request copy; !authorization.items.empty() &&
                      std::cmp_equal(authorization.items.size(), ItemsOf(copy = request).size())) {
      return authorization.items.begin()->second;
    }
  }
  return authorization.status;
}

}  // namespace

CommandAccount ActiveController::MakeAccount(Now now, const RequestContext& context) {
  if (context.quota_client == nullptr || plan_.latest()->quotas().quotas.empty()) {
    return {};
  }
  return {[this, now, client = context.quota_client](int32_t partitions) {
    return mutation_quotas_.Charge(now.now, plan_.latest()->quotas(), partitions, *client);
  }};
}

absl::Status ActiveController::CheckAdmits(Now now, TimePoint deadline) const {
  if (plan_.has_ended()) {
    return MakeError(ErrorReason::NOT_CONTROLLER, kHandedBackMessage);
  }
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
  const DeferredReplies::Arrival arrival = replies_.Arrive(context.deadline);
  for (LeaderDuty* duty : duties_) {
    duty->BeforeCommand(now, command);
  }
  std::visit(
      [&](const auto& request) { Write(now, command, request, context, arrival, std::move(done)); },
      command);
  for (LeaderDuty* duty : duties_) {
    duty->AfterCommand(now, command);
  }
}

void ActiveController::AppendForCommand(Now now, const Command& command,
                                        std::vector<v1::MetadataRecord> records, bool is_atomic) {
  for (LeaderDuty* duty : duties_) {
    duty->BeforeAppend(now, command, records);
  }
  plan_.AppendRecords(now, std::move(records), is_atomic);
  for (LeaderDuty* duty : duties_) {
    duty->AfterAppend(now.now);
  }
}

template <typename Request>
void ActiveController::Write(Now now, const Command& command, const Request& request,
                             const RequestContext& context, const DeferredReplies::Arrival& arrival,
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
  done = tracer_.Follow({Request::descriptor()->name(), options, context, *id, arrival.log_end},
                        std::move(done));
  // Authorize against the plan, which orders writes and permission changes, so that permissions
  // cannot change between the check and the write.
  AuthorizationResult authorization =
      Authorize(config_.access, AuthorizationContext(*plan_.latest()), context.caller, request);
  KVORUM_MUTANT(JudgedByCommitted,
                authorization = Authorize(config_.access, AuthorizationContext(*plan_.committed()),
                                          context.caller, request));
  const bool may_wait = authorization.status.ok() && !options.validate_only();
  const auto reserved =
      may_wait ? replies_.Reserve(*wait, context) : DeferredReplies::BrokerWaitPtr();
  if (!reserved.ok()) {
    done(reserved.status());
    return;
  }
  using Response = decltype(kvorum::Execute(MakeContext(now), request)->response);
  CommandAccount account = MakeAccount(now, context);
  absl::StatusOr<Decided<Response>> decided =
      FindOrAppend<Response>(now, request, {command, context, authorization, account}, *id);
  if (GetErrorReason(decided.status()) == ErrorReason::DISK_SPACE_LOW &&
      !options.has_first_attempt_age_ms()) {
    done(std::move(decided).status());  // holds whether or not the plan commits
    return;
  }
  if (!decided.ok()) {
    replies_.Send<CommandReply>(std::move(decided).status(), arrival, std::move(done));
    return;
  }
  *decided->response.mutable_header()->mutable_applied() = replies_.ToPosition(decided->end);
  if (authorization.hides_explanations) {
    HideExplanations(decided->response);
  }
  if (*reserved == nullptr) {
    replies_.Send<CommandReply>(CommandReply(std::move(decided->response)), arrival,
                                std::move(done));
    return;
  }
  brokers_.NoteAwaitedWrite(decided->end.offset);
  replies_.WhenApplied(
      replies_.ToPosition(decided->end), arrival, *reserved,
      WithPropagation(std::move(decided->response), authorization.hides_brokers, std::move(done)));
}

template <typename Response, typename Request>
absl::StatusOr<ActiveController::Decided<Response>> ActiveController::FindOrAppend(
    Now now, const Request& request, const Admission& admission, const std::optional<Uuid>& id) {
  const AuthorizationResult& authorization = admission.authorization;
  if (!id.has_value() || request.options().validate_only()) {
    KVORUM_RETURN_IF_ERROR(authorization.status);
    return Append<Response>(now, request, admission, std::nullopt);
  }
  const RequestIdentity identity = IdentityOf(*id, BodyHash(request), admission.context);
  const auto found = requests_.Find(identity);
  const v1::CompletedRequestRecord* completed = found.ok() ? *found : nullptr;
  KVORUM_MUTANT(RetryTwice, completed = nullptr);
  if (completed == nullptr) {
    KVORUM_RETURN_IF_ERROR(requests_.CheckWithinWindow(now, identity, request.options()));
    bool is_retry = request.options().has_first_attempt_age_ms();
    KVORUM_MUTANT(RetryResultForgotten, is_retry = false);
    if (is_retry && found.ok()) {
      return AppendRetry<Response>(now, request, admission, identity);
    }
    KVORUM_RETURN_IF_ERROR(authorization.status);
    KVORUM_RETURN_IF_ERROR(found.status());
    return Append<Response>(now, request, admission, identity);
  }
  if (const absl::Status error = StoredErrorOf(*completed, identity); !error.ok()) {
    // The error can reveal state, so it needs the permission too.
    return authorization.status.ok() ? error : authorization.status;
  }
  // If the first attempt is not committed yet, the retry waits for the same commit.
  Decided<Response> decided{{}, {Offset(completed->offset() + 1), Epoch(completed->epoch())}};
  KVORUM_CHECK(decided.response.ParseFromString(completed->reply()),
               "the reply stored for request {} is malformed", *id);
  if (!authorization.status.ok() || !WasRefusedBefore(authorization.items, decided.response)) {
    return MakeError(ErrorReason::OUTCOME_UNKNOWN,
                     "the caller's permissions have changed since an earlier attempt of this "
                     "request, so the outcome of that attempt cannot be returned");
  }
  RestoreRefusedItems(request, authorization.items, decided.response);
  return decided;
}

template <typename Response, typename Request>
absl::StatusOr<ActiveController::Decided<Response>> ActiveController::AppendRetry(
    Now now, const Request& request, const Admission& admission, const RequestIdentity& identity) {
  // A denial is not recorded, because anyone could then write to the log.
  if (const absl::Status denial = CheckAnythingAllowed(request, admission.authorization);
      !denial.ok()) {
    return FinalUnknownOutcome(fmt::format(
        "an earlier attempt of this request can still arrive, and this one was denied: {}",
        MessageOf(denial)));
  }
  const Offset end = log_.log_end_offset();
  absl::StatusOr<Decided<Response>> decided = Append<Response>(now, request, admission, identity);
  if (log_.log_end_offset() != end || !IsDefinite(decided.status())) {
    return decided;
  }
  absl::StatusOr<std::string> reply = std::string();
  if (decided.ok()) {
    reply = EncodeStoredReply<Request>(decided->response, admission.authorization.items);
  } else {
    reply = decided.status();
  }
  std::vector<v1::MetadataRecord> records;
  if (const absl::Status kept = requests_.Remember(now, identity, std::move(reply), records);
      !kept.ok()) {
    return FinalUnknownOutcome(MessageOf(kept));
  }
  plan_.AppendBatch(now, std::move(records));
  return decided;
}

template <typename Response, typename Request>
absl::StatusOr<ActiveController::Decided<Response>> ActiveController::Append(
    Now now, const Request& request, const Admission& admission,
    const std::optional<RequestIdentity>& identity) {
  absl::StatusOr<CommandResult<Response>> decision = Decide<Response>(now, request, admission);
  brokers_.NoteDecision(now, request, decision.status());
  if (!request.options().validate_only()) {
    audit_.NoteRefusedCreations(now.now, admission.context.caller.get(),
                                admission.account.refused_creations);
  }
  KVORUM_ASSIGN_OR_RETURN(CommandResult<Response> result, std::move(decision));
  OffsetAndEpoch end = plan_.latest()->provenance().position();
  if (!result.records.empty() && !request.options().validate_only()) {
    if (identity.has_value()) {
      KVORUM_RETURN_IF_ERROR(requests_.Remember(
          now, *identity,
          EncodeStoredReply<Request>(result.response, admission.authorization.items),
          result.records));
    }
    audit_.NotePolicyWarnings(admission.context.caller.get(), admission.account.policy_warnings,
                              log_.log_end_offset());
    audit_.Note(admission.context.caller.get(), result.records, *plan_.latest(),
                log_.log_end_offset());
    AppendForCommand(now, admission.command, std::move(result.records), result.is_atomic);
    end = plan_.latest()->provenance().position();
    VisitRegistrations(request,
                       [&](BrokerId broker) { brokers_.OnRegistrationChanged(now, broker); });
    if constexpr (std::is_same_v<Request, v1::EnableKafkaRequest> ||
                  std::is_same_v<Request, v1::ResumeKafkaRequest>) {
      UpdateKafkaRecords(now);
    }
  }
  if (!request.options().validate_only()) {
    for (LeaderDuty* duty : duties_) {
      duty->OnExecuted(admission.command, result.response);
    }
  }
  return Decided<Response>{std::move(result.response), end};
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
  CommandContext context = MakeContext(now, admission.context.caller.get());
  context.account = &admission.account;
  KVORUM_ASSIGN_OR_RETURN(CommandResult<Response> result,
                          ExecuteAllowed(admission.authorization.items, context, request));
  if (options.has_if_unchanged_since()) {
    KVORUM_RETURN_IF_ERROR(plan_.changes().CheckUnchanged(
        result.records, image, Offset(options.if_unchanged_since().offset())));
  }
  if (result.is_atomic && KafkaBatchBytes(image, result.records) > kMaxKafkaBatchBytes) {
    return MakeError(
        ErrorReason::POLICY_VIOLATION,
        "the request can exceed the 8 MiB that Kafka brokers accept in one batch; split it");
  }
  KVORUM_RETURN_IF_ERROR(tenants_->Admit(now, admission.command, result.records));
  if (AddsFirstCredential(image.tenants(), result.records)) {
    if (const std::optional<NodeId> exposed = log_.FindExposedNode()) {
      return ExposedControllerError(fmt::format("controller {}", *exposed));
    }
  }
  AddReason(request, admission.context.caller.get(), result.records);
  KVORUM_RETURN_IF_ERROR(CheckLevelAllows(result.records, image.features().metadata_level()));
  return result;
}

}  // namespace kvorum::controller
