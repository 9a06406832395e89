#include "server/controller/broker_supervisor.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/broker_fencing.h"
#include "server/commands/brokers/ephemeral_nodes.h"
#include "server/commands/features/features_commands.h"
#include "server/commands/partitions/partition_moves.h"
#include "server/controller/stalled_brokers.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/restored_image.h"

namespace kvorum::controller {
namespace {

constexpr size_t kMaxRejectionBytes = 1024;

}  // namespace

void BrokerSupervisor::Start(TimePoint now) {
  ForgetSessions();
  sessions_.Advance(now);
  started_ = now;
  sessions_.BeginWatch();
  sessions_.SetActivationEnd(plan_.committed_end());
  awaited_end_ = plan_.committed_end();
  for (const auto& [id, broker] : plan_.latest()->brokers().brokers) {
    bool has_grace = !broker->is_fenced && !broker->is_ephemeral;
    KVORUM_MUTANT(R26, has_grace = false);
    KVORUM_MUTANT(R28, has_grace &= sessions_.EpochOf(id) != broker->epoch);
    if (has_grace) {
      sessions_.Begin(id, broker->epoch);
    }
  }
  next_check_ = now + check_interval_;
}

void BrokerSupervisor::Stop() {
  held_sessions_.EndAll(
      MakeError(ErrorReason::NOT_CONTROLLER,
                "this controller is no longer active; reconnect to the active controller"));
  ForgetSessions();
  next_check_ = kNever;
}

void BrokerSupervisor::ForgetSessions() {
  early_fencing_.Clear();
  pending_fence_.reset();
  log_ends_.Clear();
  KVORUM_MUTANT(R28, return;);
  sessions_.Clear();
}

void BrokerSupervisor::StopFencing() {
  early_fencing_.Clear();
  next_check_ = kNever;
  held_sessions_.EndAll(
      MakeError(ErrorReason::SHUTTING_DOWN, "this controller is stopping; use another one"));
}

// --- broker reports ---

absl::Status BrokerSupervisor::CheckSender(int32_t broker_id, int64_t broker_epoch,
                                           int64_t applied_offset) const {
  KVORUM_RETURN_IF_ERROR(CheckBrokerId(broker_id));
  KVORUM_RETURN_IF_ERROR(CheckNotEphemeral(plan_.latest()->brokers(), BrokerId(broker_id)));
  const Offset log_end = plan_.log().log_end_offset();
  if (applied_offset < 0 || Offset(applied_offset) > log_end) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("applied_offset {} is not within the log, which ends at {}",
                                 applied_offset, log_end));
  }
  return CheckBrokerEpoch(plan_.latest()->brokers(), BrokerId(broker_id),
                          BrokerEpoch(broker_epoch));
}

absl::StatusOr<BrokerReportReply> BrokerSupervisor::HandleReport(Now now,
                                                                 const BrokerReport& report) {
  const BrokerId id(std::visit([](const auto& request) { return request.broker_id(); }, report));
  const bool is_first = !sessions_.AppliedOffset(id).has_value();
  absl::StatusOr<BrokerReportReply> reply;
  if (const auto* heartbeat = std::get_if<v1::HeartbeatRequest>(&report)) {
    reply = Heartbeat(now, *heartbeat);
  } else {
    reply = Acknowledge(now, std::get<v1::AcknowledgeMetadataRequest>(report));
  }
  if (reply.ok()) {
    early_fencing_.OnContact(id);
  }
  // A failover may have interrupted this broker's fence, which left partitions without a leader.
  if (reply.ok() && is_first && Planned(id).is_active()) {
    plan_.AppendIfAny(now, ElectWhereLeaderless(*plan_.latest(), id));
  }
  return reply;
}

void BrokerSupervisor::NoteRefusedReport(const BrokerReport& report) {
  const bool is_heartbeat = std::holds_alternative<v1::HeartbeatRequest>(report);
  const auto note = is_heartbeat ? &BrokerSessions::Touch : &BrokerSessions::NoteContact;
  std::visit(
      [this, note](const auto& request) {
        if (CheckSender(request.broker_id(), request.broker_epoch(), request.applied_offset())
                .ok()) {
          // Only HandleReport records the first offset, by which it recognizes the first report.
          const BrokerId id(request.broker_id());
          const bool has_reported = sessions_.AppliedOffset(id).has_value();
          (sessions_.*note)(
              id, BrokerEpoch(request.broker_epoch()),
              has_reported ? std::optional(Offset(request.applied_offset())) : std::nullopt);
          early_fencing_.OnContact(id);
        }
      },
      report);
}

absl::StatusOr<v1::AcknowledgeMetadataResponse> BrokerSupervisor::Acknowledge(
    Now now, const v1::AcknowledgeMetadataRequest& request) {
  KVORUM_RETURN_IF_ERROR(
      CheckSender(request.broker_id(), request.broker_epoch(), request.applied_offset()));
  if (request.has_rejected() && request.rejected().message().size() > kMaxRejectionBytes) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("rejected.message of {} bytes, at most {} are allowed",
                                 request.rejected().message().size(), kMaxRejectionBytes));
  }
  const BrokerId id(request.broker_id());
  sessions_.NoteContact(id, BrokerEpoch(request.broker_epoch()), Offset(request.applied_offset()));
  // Reports can be reordered. A rejection is obsolete if the broker has since applied more.
  bool is_newest = sessions_.AppliedOffset(id) == Offset(request.applied_offset());
  KVORUM_MUTANT(RejectionOvertakes, is_newest = true);
  if (request.has_rejected() && is_newest) {
    sessions_.SetRejection(
        id, Offset(request.rejected().offset()),
        fmt::format("offset {}: {}", request.rejected().offset(), request.rejected().message()));
  }
  plan_.AppendIfAny(now, UpdateStalledBrokers(*plan_.latest(), sessions_, id));
  on_report_(id);
  return v1::AcknowledgeMetadataResponse();
}

absl::StatusOr<v1::HeartbeatResponse> BrokerSupervisor::Heartbeat(
    Now now, const v1::HeartbeatRequest& request) {
  KVORUM_RETURN_IF_ERROR(
      CheckSender(request.broker_id(), request.broker_epoch(), request.applied_offset()));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Uuid> offline,
                          OfflineLogDirsAfter(*plan_.latest(), request));
  KVORUM_RETURN_IF_ERROR(LogEnds::Check(request));
  const BrokerId id(request.broker_id());
  sessions_.Touch(id, BrokerEpoch(request.broker_epoch()), Offset(request.applied_offset()));
  if (offline != Planned(id).offline_log_dirs) {
    plan_.AppendSteps(now, [&](const MetadataImage& image, const PartitionKey& from, size_t limit) {
      return SetOfflineLogDirs(image, id, offline, from, limit);
    });
  }
  plan_.AppendIfAny(now, SetCordonedLogDirs(*plan_.latest(), request));
  NoteLogEnds(now, request);
  plan_.AppendIfAny(now, UpdateStalledBrokers(*plan_.latest(), sessions_, id));

  const BrokerState before = StateOf(Planned(id));
  if (before == BrokerState::kControlledShutdown) {
    // Finish any leadership moves that a failover interrupted.
    plan_.AppendIfAny(now, BeginControlledShutdown(*plan_.latest(), id));
  }
  const HeartbeatFacts facts = GatherFacts(request, before);
  const BrokerState after = NextState(before, facts);
  EnterState(now, id, before, after);
  if (before != BrokerState::kFenced && Planned(id).is_fenced) {
    on_fence_(id, facts.wants_shutdown   ? "it is shutting down"
                  : request.want_fence() ? "it asked to be fenced"
                  : plan_.latest()->brokers().IsStalled(id)
                      ? "it has stopped applying the metadata"
                      : "all its log directories are offline");
  }
  if (before == BrokerState::kFenced && (facts.wants_fence || facts.wants_shutdown)) {
    sessions_.ClearUnfenceTarget(id);  // it is not rejoining
  }
  on_report_(id);

  v1::HeartbeatResponse response;
  // Compare with the broker's own registration, because the unfence target moves while the broker
  // asks to stay fenced. A broker may wait for this flag before it asks to be unfenced.
  response.set_is_caught_up(IsCaughtUp(Planned(id), Offset(request.applied_offset())));
  response.set_is_fenced(Planned(id).is_fenced);
  response.set_in_controlled_shutdown(after == BrokerState::kControlledShutdown);
  response.set_should_shutdown(after == BrokerState::kShutdownNow);
  response.set_wants_log_ends(IsHeldBack(id) && !sessions_.HasToldLogEnds(id));
  response.set_wants_topics(Planned(id).topics.empty() && !plan_.latest()->kafka().is_enabled());
  if (after == BrokerState::kShutdownNow) {
    sessions_.Remove(id);  // its next incarnation need not wait for the session to expire
  }
  return response;
}

bool BrokerSupervisor::IsHeldBack(BrokerId broker) const {
  return Planned(broker).is_fenced && !MayUnfence(*plan_.latest(), broker);
}

void BrokerSupervisor::NoteLogEnds(Now now, const v1::HeartbeatRequest& request) {
  const BrokerId id(request.broker_id());
  if (!IsHeldBack(id)) {
    return;
  }
  log_ends_.Add(request, *plan_.latest());
  if (!request.log_ends_are_told()) {
    return;
  }
  sessions_.SetToldLogEnds(id);
  CompareLogEnds(now, id);
}

void BrokerSupervisor::CompareLogEnds(Now now, BrokerId broker) {
  plan_.AppendSteps(now, [this, broker](const MetadataImage& image, const PartitionKey& from,
                                        size_t max_changes) {
    return PreferMostComplete(
        image, broker, from, max_changes,
        [&](const PartitionKey& key, BrokerId last) -> std::optional<BrokerId> {
          // The last leader may have a longer log if it has not reported yet.
          const bool is_awaited =
              image.brokers().Find(last) != nullptr && !sessions_.HasToldLogEnds(last);
          return is_awaited ? std::nullopt : log_ends_.MostComplete(key, last);
        });
  });
}

void BrokerSupervisor::ForgetLogEnds() {
  log_ends_.Clear();
  sessions_.ForgetLogEnds();
}

HeartbeatFacts BrokerSupervisor::GatherFacts(const v1::HeartbeatRequest& request,
                                             BrokerState state) {
  const Broker& broker = Planned(BrokerId(request.broker_id()));
  const Offset applied(request.applied_offset());
  // A Kafka broker heartbeats only every 2 s, so a target that it narrowly misses delays its start.
  // It needs only the writes that a client waited for (guarantee W2).
  const Offset needed = plan_.latest()->kafka().is_enabled()
                            ? std::min(awaited_end_, plan_.committed_end())
                            : plan_.committed_end();
  // Get the target first, because the first heartbeat sets it even if the broker is behind.
  const Offset target =
      state == BrokerState::kFenced ? sessions_.UnfenceTarget(broker.id, needed) : Offset(0);
  HeartbeatFacts facts;
  // A broker without a working log directory cannot serve clients.
  const bool is_diskless =
      !broker.log_dirs.empty() && broker.offline_log_dirs.size() == broker.log_dirs.size();
  const bool is_outdated =
      !ExplainOutdatedBroker(broker, plan_.latest()->features().metadata_level()).empty();
  facts.wants_fence = request.want_fence() || is_diskless || is_outdated || IsHeldBack(broker.id) ||
                      ShouldFenceStalled(*plan_.latest(), sessions_, broker.id);
  facts.wants_shutdown = request.want_shutdown();
  facts.is_caught_up = IsCaughtUp(broker, applied) && applied >= target &&
                       !plan_.latest()->brokers().IsStalled(broker.id);
  facts.leads = plan_.latest()->topics().LoadOf(broker.id).leaders > 0;
  facts.moves_are_applied = state == BrokerState::kControlledShutdown && AreMovesApplied(broker.id);
  return facts;
}

bool BrokerSupervisor::AreMovesApplied(BrokerId leaving) {
  const Offset needed = sessions_.ControlledShutdownOffset(leaving, plan_.log().log_end_offset());
  const BrokersImage& brokers = plan_.latest()->brokers();
  for (const auto& [id, broker] : brokers.brokers) {
    if (broker->is_active() && !broker->is_ephemeral && id != leaving &&
        sessions_.AppliedOffset(id).value_or(Offset(0)) < needed && !brokers.IsStalled(id) &&
        !sessions_.HoldsUpShutdown(id, leaving)) {
      return false;
    }
  }
  return true;
}

void BrokerSupervisor::Hold(const v1::HoldSessionRequest& request, HoldId hold,
                            const RequestContext& context, HeldSessions::Done done) {
  const HeldSessions::Holder holder{BrokerId(request.broker_id()),
                                    BrokerEpoch(request.broker_epoch()), context.caller};
  sessions_.NoteContact(holder.broker, holder.epoch, std::nullopt);
  held_sessions_.Add(holder, hold, std::move(done));
  if (request.early_fencing()) {
    early_fencing_.Watch(holder.broker, context.peer);
  }
  early_fencing_.OnContact(holder.broker);
}

void BrokerSupervisor::OnHoldEnded(HoldId hold, HoldEnd how) {
  const std::optional<HeldSessions::Holder> holder = held_sessions_.Remove(hold);
  if (holder.has_value() && how == HoldEnd::kCallerGone) {
    sessions_.MarkGone(holder->broker, holder->epoch);
    early_fencing_.OnDisconnected(holder->broker);
  }
}

void BrokerSupervisor::NoteRefusal(Now now, BrokerId broker, const absl::Status& why) {
  sessions_.refusals().Note(now.now, broker, MessageOf(why),
                            GetErrorReason(why) == ErrorReason::DUPLICATE_BROKER_REGISTRATION);
}

// --- broker state changes ---

void BrokerSupervisor::OnRegistrationChanged(Now now, BrokerId broker) {
  // Discard the soft state of an earlier incarnation or of an unregistered broker.
  const Broker* current = plan_.latest()->brokers().Find(broker);
  held_sessions_.End(broker, current == nullptr ? std::nullopt : std::optional(current->epoch));
  if (current == nullptr || sessions_.EpochOf(broker) != current->epoch) {
    sessions_.Remove(broker);
    early_fencing_.Forget(broker);
    sessions_.refusals().Forget(broker);
    if (log_ends_.Knows(broker)) {
      ForgetLogEnds();  // the new incarnation may have shorter logs, so all report again
    } else if (current == nullptr && !log_ends_.empty()) {
      CompareLogEnds(now, broker);  // stop waiting for its report
    }
  }
}

void BrokerSupervisor::EnterState(Now now, BrokerId broker, BrokerState from, BrokerState to) {
  if (from == to) {
    return;
  }
  switch (to) {
    case BrokerState::kUnfenced:
      Unfence(now, broker);
      break;
    case BrokerState::kFenced:
      Fence(now, broker);
      break;
    case BrokerState::kControlledShutdown:
      plan_.AppendIfAny(now, BeginControlledShutdown(*plan_.latest(), broker));
      sessions_.ControlledShutdownOffset(broker, plan_.log().log_end_offset());
      break;
    case BrokerState::kShutdownNow:
      if (from != BrokerState::kFenced) {
        Fence(now, broker);
      }
      break;
  }
}

void BrokerSupervisor::Fence(Now now, BrokerId broker) {
  // Fencing changes all of the broker's partitions, so append the records in steps.
  plan_.AppendSteps(
      now, [broker](const MetadataImage& image, const PartitionKey& from, size_t max_changes) {
        return FenceBroker(image, broker, from, max_changes);
      });
  sessions_.ClearUnfenceTarget(broker);
  sessions_.ClearControlledShutdownOffset(broker);
}

// One batch per turn lets the leader replicate between batches. Planning a large fence in one turn
// could outlast the fetch timeout, and the successor would lose it and grant a new session.
void BrokerSupervisor::ContinueFence(Now now) {
  PendingFence& fence = *pending_fence_;
  fence.is_interleaved |= fence.log_end != plan_.log().log_end_offset();
  KVORUM_MUTANT(FenceSkipsNewReplicas, fence.is_interleaved = false);
  const auto decide = [&fence](const MetadataImage& image, const PartitionKey& from, size_t limit) {
    SweepStep step = FenceBroker(image, fence.broker, from, limit);
    // Other writes may have added the broker to ISRs before `from`, so leave the last step to
    // Fence, which checks all partitions again.
    if (step.is_done && fence.is_interleaved) {
      step.records.clear();
    }
    return step;
  };
  size_t max_records = kMaxRecordsPerBatch;
  KVORUM_MUTANT(FenceInOneTurn, max_records = SIZE_MAX);
  if (const auto next = plan_.AppendSomeSteps(now, decide, fence.next, max_records)) {
    fence.next = *next;
    fence.log_end = plan_.log().log_end_offset();
  } else {
    Fence(now, std::exchange(pending_fence_, std::nullopt)->broker);
  }
}

void BrokerSupervisor::Unfence(Now now, BrokerId broker) {
  if (pending_fence_.has_value() && pending_fence_->broker == broker) {
    pending_fence_.reset();  // a heartbeat or a registration has already fenced it
  }
  plan_.AppendIfAny(now, UnfenceBroker(*plan_.latest(), broker));
  sessions_.NoteUnfencing(broker, plan_.log().log_end_offset());
  KVORUM_MUTANT(UnfencingUnseen, sessions_.ForgetUnfencings(plan_.log().log_end_offset()));
  sessions_.ClearUnfenceTarget(broker);
  sessions_.ClearControlledShutdownOffset(broker);
  if (!log_ends_.empty() && !AreBrokersHeldBack(plan_.latest()->configs())) {
    ForgetLogEnds();  // from now on, brokers are held back only individually
  }
}

void BrokerSupervisor::EndSession(TimePoint now, BrokerId broker, BrokerEpoch epoch) {
  if (next_check_ != kNever) {
    sessions_.End(broker, epoch);
    next_check_ = std::min(next_check_, now);
  }
}

void BrokerSupervisor::NoteListenerPulse(TimePoint now, Duration delay) {
  KVORUM_MUTANT(KafkaListenerDelayCounts, return;);
  sessions_.pulse().Note(now, delay);
  if (delay > ListenerPulse::kTolerance) {
    sessions_.Advance(now);
    sessions_.Excuse(delay);
  }
}

void BrokerSupervisor::CheckSessions(Now now) {
  early_fencing_.Poll();
  if (now.now < next_check_) {
    return;
  }
  // A controller that stalled this long could not process heartbeats, so the delay must not count
  // against the brokers (KAFKA-15019).
  if (const Duration late = now.now - next_check_; late > check_interval_) {
    sessions_.Excuse(late);
  }
  sessions_.NoteCommittedEnd(plan_.committed_end());
  // One at a time, oldest contact first, so that each removal can still elect among the rest
  // (KIP-631; mass fencing after a pause leaves partitions leaderless).
  const std::optional<BrokerId> stale = sessions_.OldestExpired([this](BrokerId id) {
    const Broker* broker = plan_.latest()->brokers().Find(id);
    return broker != nullptr && !broker->is_fenced;
  });
  if (stale.has_value() && !pending_fence_.has_value() &&
      (sessions_.WasEnded(*stale) || !sessions_.pulse().IsOverdue(now.now))) {
    pending_fence_ = {.broker = *stale, .next = {}, .log_end = plan_.log().log_end_offset()};
    expired_sessions_ += sessions_.WasEnded(*stale) ? 0 : 1;
    on_fence_(*stale, sessions_.WasEnded(*stale)
                          ? "its session was ended early"
                          : "it sent no heartbeat within the session timeout");
  }
  if (pending_fence_.has_value()) {
    ContinueFence(now);
    next_check_ = now.now;  // continue, or check the next broker, in the next turn
  } else {
    next_check_ = now.now + check_interval_;
  }
}

}  // namespace kvorum::controller
