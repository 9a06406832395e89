#include "server/controller/balance_driver.h"

#include <algorithm>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/balance/balance_commands.h"
#include "server/commands/brokers/broker_fencing.h"
#include "server/commands/brokers/stop_check.h"

namespace kvorum::controller {
namespace {

constexpr size_t kMaxPendingAnswers = 32;
constexpr int kMaxBatchesPerRound = 25;  // bounds the time on the loop
constexpr Duration kRefusedMoveBackoff = std::chrono::minutes(1);
constexpr Duration kBusySizesInterval = std::chrono::seconds(1);
constexpr Duration kIdleSizesInterval = kSizesLifetime / 3;
constexpr Duration kInterestInSizes = std::chrono::seconds(10);  // after a DescribeBalance

}  // namespace

void BalanceDriver::Stop() {
  round_id_ = 0;
  finished_.reset();
  next_round_ = {};
  last_described_.reset();
  sizes_ = {};
  memory_ = {};
  status_.reset();
  for (const auto& [id, fail] : std::exchange(pending_, {})) {
    fail(MakeError(ErrorReason::NOT_CONTROLLER,
                   "this controller is no longer active; retry on the active controller"));
  }
}

bool BalanceDriver::HasWork() const {
  const BalanceImage& balance = plan_.latest()->balance();
  const v1::BalanceRecord& state = balance.state();
  return IsPending(state.outcome()) || HasBalanceGoals(state) || balance.HasThrottles() ||
         state.settings().heal_after_ms() > 0 || state.settings().on_new_broker();
}

// A round takes about 5 µs for each partition, so planning uses at most a fifth of a core.
Duration BalanceDriver::RoundInterval() const {
  return std::chrono::milliseconds(200) +
         std::chrono::microseconds(20 * plan_.latest()->topics().partition_count);
}

TimePoint BalanceDriver::NextDeadline() const {
  const bool is_due =
      finished_ != nullptr || (round_id_ == 0 && background_ && (status_ != nullptr || HasWork()));
  return is_due ? next_round_ : kNever;
}

void BalanceDriver::HandleTimer(Now now) {
  if (now.now < NextDeadline()) {
    return;
  }
  next_round_ = now.now + RoundInterval();
  if (const std::shared_ptr<Finished> finished = std::move(finished_)) {
    // Otherwise an operator has changed the goals, and the decisions may contradict them.
    if (finished->basis == plan_.latest()->balance().stored) {
      ApplyRound(now, std::move(finished->round));
    }
  } else if (HasWork()) {
    BeginRound(now);
  } else {
    status_.reset();
    // The measurements stay, because the next operation and its dry run can use them.
    memory_.last_alive = {};
    memory_.fenced_since = {};
    memory_.skipped = {};
    memory_.operation = {};
  }
}

void BalanceDriver::BeforeCommand(Now now, const CommandRequest& command) {
  if (std::holds_alternative<v1::AlterBalanceRequest>(command)) {
    ExpireSizes(now);
  }
}

void BalanceDriver::OnExecuted(const CommandRequest& command,
                               const google::protobuf::Message& /*response*/) {
  const auto* request = std::get_if<v1::AlterBalanceRequest>(&command);
  if (request != nullptr && request->change().action() == v1::BalanceChange::ACTION_CANCEL) {
    round_id_ = 0;
    finished_.reset();
    memory_.operation = {};
  }
}

BalanceInput BalanceDriver::MakeInput(Now now, Plan::ImagePtr image) {
  ExpireSizes(now);
  const CommandContext context = make_context_(now);
  BalanceInput input;
  input.state = CurrentBalance(*image, context.generation);
  for (const auto& [id, broker] : image->brokers().brokers) {
    if (const std::optional<int64_t> age = context.liveness.HeartbeatAgeMs(id)) {
      input.heartbeat_ages[id] = std::chrono::milliseconds(*age);
    }
  }
  input.image = std::move(image);
  input.now = now.now;
  input.sizes = sizes_;
  input.memory = memory_;
  return input;
}

void BalanceDriver::BeginRound(Now now) {
  round_id_ = next_id_++;
  const auto result = std::make_shared<Finished>();
  result->basis = plan_.latest()->balance().stored;
  background_(
      [result, input = MakeInput(now, plan_.latest())] { result->round = PlanBalanceRound(input); },
      [this, result, id = round_id_](Now later) {
        if (round_id_ == id) {
          round_id_ = 0;
          finished_ = result;
          next_round_ = later.now;
        }
      });
}

void BalanceDriver::ApplyRound(Now now, BalanceRound round) {
  memory_ = std::move(round.memory);
  status_ = std::make_shared<const v1::BalanceStatus>(std::move(round.status));
  if (!plan_.log().CheckGrowth().ok()) {
    round.decisions.new_moves.clear();
  }
  for (const BalanceMove& move : plan_.latest()->balance().state().moves()) {
    const BalanceMemory::Skip* skip = memory_.skipped.Find(KeyOf(move));
    if (skip != nullptr && !skip->is_stall) {  // it was refused
      round.decisions.cancels.insert(KeyOf(move));
    }
  }
  plan_.AppendIfAny(now, UpdateBalance(make_context_(now), round.decisions));
  const std::shared_ptr<const v1::BalanceRecord> state = plan_.latest()->balance().stored;
  int batches = 0;
  for (int i = 0; state != nullptr && i < state->moves_size() && batches < kMaxBatchesPerRound;
       ++i) {
    auto records = AdvanceMove(make_context_(now), state->moves(i));
    if (!records.ok()) {
      memory_.skipped.Exchange(
          KeyOf(state->moves(i)),
          BalanceMemory::Skip{now.now + kRefusedMoveBackoff, MessageOf(records.status())});
    } else if (!records->empty()) {
      ++batches;
      plan_.AppendBatch(now, *std::move(records));
    }
  }
  plan_.AppendIfAny(now, MarkStartedMoves(make_context_(now)));
  plan_.AppendIfAny(now, ChangeLeaders(*plan_.latest(), round.decisions.leader_changes));
}

template <typename Response, typename Compute>
void BalanceDriver::Answer(Compute compute, Done<Response> done) {
  if (pending_.size() >= kMaxPendingAnswers || !background_) {
    done(MakeError(ErrorReason::CLASS_SHED,
                   "too many balancing requests wait on this controller; try again later"));
    return;
  }
  const uint64_t id = next_id_++;
  pending_[id] = done;
  const auto result = std::make_shared<absl::StatusOr<Response>>();
  background_([result, compute = std::move(compute)] { *result = compute(); },
              [this, result, id, done = std::move(done)](Now /*now*/) {
                if (pending_.erase(id) > 0) {
                  done(std::move(*result));
                }
              });
}

void BalanceDriver::Describe(Now now, const v1::DescribeBalanceRequest& request,
                             Done<v1::DescribeBalanceResponse> done) {
  last_described_ = now.now;
  BalanceInput input = MakeInput(now, request.has_preview() ? plan_.latest() : plan_.committed());
  input.wants_details = true;
  if (request.has_preview()) {
    v1::AlterBalanceRequest change;
    *change.mutable_change() = request.preview();
    const auto result = Execute(make_context_(now), change);
    if (!result.ok()) {
      done(result.status());
      return;
    }
    if (!result->records.empty()) {
      input.state = result->records.front().balance();
    }
    if (request.preview().action() == v1::BalanceChange::ACTION_CANCEL) {
      input.memory.operation = {};
    }
  }
  Answer(
      [input = std::move(input)] {
        v1::DescribeBalanceResponse response;
        *response.mutable_status() = PlanBalanceRound(input).status;
        return response;
      },
      std::move(done));
}

void BalanceDriver::CheckStop(const v1::CheckStopRequest& request,
                              Done<v1::CheckStopResponse> done) {
  Answer([request, image = plan_.committed()] { return kvorum::CheckStop(*image, request); },
         std::move(done));
}

absl::Status BalanceDriver::NoteSizes(Now now, std::shared_ptr<const BrokerSizes> sizes) {
  KVORUM_RETURN_IF_ERROR(CheckBrokerEpoch(plan_.latest()->brokers(),
                                          BrokerId(sizes->report.broker_id()),
                                          BrokerEpoch(sizes->report.broker_epoch())));
  sizes_.Put(now.now, std::move(sizes));
  ExpireSizes(now);
  return absl::OkStatus();
}

std::optional<Duration> BalanceDriver::SizesInterval(Now now) const {
  const bool is_busy =
      status_ != nullptr &&
      (status_->state() == v1::BalanceStatus::STATE_RUNNING || !status_->running().empty());
  if (is_busy || (last_described_.has_value() && now.now - *last_described_ < kInterestInSizes)) {
    return std::min(kIdleSizesInterval, kBusySizesInterval + RoundInterval());
  }
  return HasWork() ? std::optional(kIdleSizesInterval) : std::nullopt;
}

}  // namespace kvorum::controller
