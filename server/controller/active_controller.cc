#include "server/controller/active_controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/broker_fencing.h"
#include "server/commands/commands.h"
#include "server/commands/configs/minimum_isr.h"
#include "server/commands/features/features_commands.h"
#include "server/commands/features/level_raise.h"
#include "server/commands/voters/kraft_voters.h"
#include "server/controller/balance_driver.h"
#include "server/controller/tenant_duty.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_level.h"

namespace kvorum::controller {
namespace {

// The limit on pending replies is this many times higher for broker reports than for client writes,
// so that a flood of writes cannot block the replies to brokers.
constexpr size_t kReportRoomFactor = 2;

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
      plan_(log, config.max_recent_changes, config.max_idle_interval, generation),
      brokers_(
          config.broker_session_timeout, plan_,
          [this](BrokerId broker) { OnBrokerProgress(broker); }, config.broker_network),
      replies_(config_, generation, plan_, log, brokers_.sessions()),
      sessions_(
          {config_, plan_, replies_, [this](Now now) { return MakeContext(now); }, generation}),
      shards_(plan_, generation, config.policy.max_lease),
      requests_(config.requests, plan_),
      balancing_(config.leader_balance_interval, config.leader_balance_max_changes,
                 &BalanceLeaders),
      unclean_elections_(config.unclean_election_interval, config.leader_balance_max_changes,
                         &ElectUncleanly),
      balance_(
          std::make_unique<BalanceDriver>(plan_, [this](Now now) { return MakeContext(now); })),
      tenants_(std::make_unique<TenantDuty>(config_, generation, plan_, replies_, audit_, random_)),
      duties_{&sessions_, &expiring_, &shards_, balance_.get(), tenants_.get()} {}

ActiveController::~ActiveController() = default;

void ActiveController::Activate(Now now, Epoch epoch, ImagePtr committed) {
  raise_obstacle_ = CheckLevelRaise(*committed);
  if (!raise_obstacle_.ok()) {
    return;
  }
  other_unclean_elections_ = committed->topics().unclean_elections;
  Follow(*committed, committed_brokers_);
  Follow(*committed, committed_acls_);
  plan_.Start(now, epoch, std::move(committed));
  replies_.Start();
  requests_.Start(now.now);
  brokers_.Start(now.now);
  for (LeaderDuty* duty : duties_) {
    duty->Start(now.now);
  }
  balancing_.Start(now.now);
  unclean_elections_.Start(now.now);
  MaybeRaiseLevel(now);
  plan_.AppendIfAny(now, MissingMinInsyncConfigs(plan_.latest()->topics()));
  UpdateKafkaRecords(now);
}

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
          .caller = caller,
          .sizes = &balance_->sizes(),
          .assign_owners = &shards::AssignWithoutHints};
}

void ActiveController::UpdateKafkaRecords(Now now) {
  if (!plan_.latest()->kafka().is_enabled()) {
    return;
  }
  if (NeedsAncestry(*plan_.latest(), generation_, plan_.epoch())) {
    if (const EpochSpans spans = log_.epoch_spans(); !spans.empty()) {
      plan_.AppendBatch(now, {RecordAncestry(plan_.latest()->kafka(), spans)});
    }
  }
  const std::vector<VoterLevels> voters = log_.voter_levels();
  if (auto record = UpdateKafkaQuorum(plan_.latest()->kafka(), voters)) {
    plan_.AppendBatch(now, {*std::move(record)});
  }
  plan_.AppendIfAny(now, UpdateKraftVoters(*plan_.latest(), generation_, voters));
}

// A deposed leader takes its successor's brokers for foreign ones, but cannot commit this record.
void ActiveController::NoteBrokerLog(Now now, const BrokerLog& log) {
  plan_.AppendIfAny(now, UpdateRefusals(plan_.latest()->kafka(), log));
}

bool ActiveController::MustRaiseLevel(const MetadataImage& image) const {
  return config_.bootstrap_metadata_level != 0 && NeedsLevelRaise(image);
}

absl::Status ActiveController::CheckLevelRaise(const MetadataImage& image) const {
  if (!MustRaiseLevel(image)) {
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(CheckVotersAllowRaise(log_.voter_levels()));
  return config_.accepts_upgrade_changes ? absl::OkStatus() : CheckRaiseKeepsMeaning(image);
}

void ActiveController::MaybeRaiseLevel(Now now) {
  const ImagePtr image = plan_.latest();
  if (!MustRaiseLevel(*image)) {
    return;
  }
  // Only an empty log starts above the lowest level, because a raise prevents a rollback.
  v1::MetadataRecord first;
  if (!ImageCursor(image, Audience::kControllers).Next(first) &&
      std::ranges::all_of(log_.voter_levels(), [this](const VoterLevels& voter) {
        return !voter.levels.has_value() ||
               voter.levels->Contains(config_.bootstrap_metadata_level);
      })) {
    plan_.AppendBatch(now, BootstrapRecords(config_.bootstrap_metadata_level));
    return;
  }
  for (const auto& [id, broker] : image->brokers().brokers) {
    if (!ExplainOutdatedBroker(*broker, kMinMetadataLevel).empty()) {
      plan_.AppendIfAny(now, FenceBroker(*plan_.latest(), id));
    }
  }
  plan_.AppendIfAny(now, PartitionUpdatesForRaise(*plan_.latest()));
  std::vector<v1::MetadataRecord> records = BootstrapRecords(kMinMetadataLevel);
  audit_.Note(/*caller=*/nullptr, records, *plan_.latest(), log_.log_end_offset());
  plan_.AppendBatch(now, std::move(records));
}

void ActiveController::Deactivate() {
  if (!is_active()) {
    return;
  }
  past_unclean_elections_ = unclean_elections();
  replies_.InterruptWaits();
  brokers_.Stop();
  for (LeaderDuty* duty : duties_) {
    duty->Stop();
  }
  plan_.Stop();
  balancing_.Stop();
  unclean_elections_.Stop();
  replies_.FailPending();
  tracer_.Stop();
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
  if (plan_.has_ended()) {
    return MakeError(ErrorReason::NOT_CONTROLLER, kHandedBackMessage);
  }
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
  const TimePoint deadline = DeadlineOr(now, kNever);
  if (reply.ok()) {
    replies_.SendCommitted(std::move(reply), deadline, std::move(done));
  } else {
    replies_.Send(std::move(reply), replies_.Arrive(deadline), std::move(done));
  }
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
    brokers_.Hold(request, hold, context, std::move(done));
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

void ActiveController::Refuse(Now now, absl::Status error, const RequestContext& context,
                              Done<v1::Propagation> done) {
  const TimePoint deadline = DeadlineOr(now, context.deadline);
  if (absl::Status status = CheckAdmits(now, deadline); !status.ok()) {
    done(std::move(status));
    return;
  }
  replies_.Send<v1::Propagation>(std::move(error), replies_.Arrive(deadline), std::move(done));
}

// --- commits and time ---

void ActiveController::TraceTurn(Now now) {
  if (!is_active() || !tracer_.is_following()) {
    return;
  }
  brokers_.Advance(now.now);
  tracer_.OnAppended(log_.log_end_offset());
  log_.VisitSyncedEnds([this](NodeId voter, Offset end) {
    tracer_.OnReached(v1::WriteStep::KIND_SYNCED, voter.value(), end);
  });
}

void ActiveController::OnBrokerProgress(BrokerId broker) {
  if (const std::optional<Offset> applied = brokers_.sessions().AppliedOffset(broker)) {
    tracer_.OnReached(v1::WriteStep::KIND_CONFIRMED, broker.value(), *applied);
  }
  replies_.OnReport(broker);
}

void ActiveController::OnCommitted(Now now, ImagePtr committed) {
  if (!is_active()) {
    return;
  }
  plan_.OnCommitted(std::move(committed));
  brokers_.Advance(now.now);
  brokers_.OnCommitted();
  tracer_.OnReached(v1::WriteStep::KIND_COMMITTED, 0, plan_.committed_end());
  audit_.OnCommitted(plan_.committed_end());
  if (Follow(*plan_.committed(), committed_brokers_)) {
    replies_.OnBrokersChanged();
  }
  if (config_.access.can_refuse() && Follow(*plan_.committed(), committed_acls_)) {
    brokers_.EndHoldsIf([this](BrokerId broker, const CallerPtr& caller) {
      const AclsImage& acls = plan_.committed()->acls();
      return config_.access.authorization == Authorization::kOn
                 ? !Authorizer(acls, *caller).AllowsToBe(broker)
                 : config_.access.Blocks(acls, caller.get());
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
  if (plan_.has_ended()) {
    return;
  }
  if (now.now >= brokers_.NextDeadline()) {
    replies_.OnBrokersChanged();  // a rejoining broker may have become unreachable
    brokers_.CheckSessions(now);
  }
  for (LeaderDuty* duty : duties_) {
    duty->HandleTimer(now);
  }
  UpdateKafkaRecords(now);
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

void ActiveController::DescribeDuties(Now now, const MetadataImage& image,
                                      v1::DataPlaneStatus& status) const {
  shards_.Describe(now.now, image, status);
  status.set_lock_wait_ms(sessions_.RemainingLockWait(now.now) / std::chrono::milliseconds(1));
  tenants_->Describe(now, image, status);
}

TimePoint ActiveController::NextDeadline() const {
  if (!is_active() || plan_.has_ended()) {
    return NextExpiry();
  }
  TimePoint next = std::min({NextExpiry(), brokers_.NextDeadline(), plan_.next_idle_record(),
                             balancing_.NextDeadline(), unclean_elections_.NextDeadline()});
  for (const LeaderDuty* duty : duties_) {
    next = std::min(next, duty->NextDeadline());
  }
  return next;
}

}  // namespace kvorum::controller
