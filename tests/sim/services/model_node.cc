#include "tests/sim/services/model_node.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/commands/brokers/broker_fencing.h"
#include "tests/sim/checkers/checks.h"

namespace kvorum::sim {

ModelNode::ModelNode(World& world, Options options, Random random, OnGained on_gained)
    : world_(world),
      options_(std::move(options)),
      random_(random),
      on_gained_(std::move(on_gained)),
      drift_ppm_(random_.Between(-kMaxServiceDriftPpm, kMaxServiceDriftPpm)),
      finder_(world, random_.Fork()),
      claims_(options_.transcript_name, options_.terms, options_.concurrency, options_.prepares),
      incarnation_(Uuid::FromRandom(random_)),
      id_(options_.id) {
  Tick();
  if (options_.id >= 0) {
    Heartbeat();
  }
}

void ModelNode::Kill() {
  is_running_ = false;
  ReportExit();
}

void ModelNode::Stop() {
  claims_.Leave(LocalTime());
  KVORUM_MUTANT(ServiceWitnessClosedAtStop, ReportExit());
}

Duration ModelNode::LocalTime() const {
  const Duration real = world_.queue.now().time_since_epoch();
  return real + real / 1'000 * drift_ppm_ / 1'000;
}

std::vector<client::Shard> ModelNode::Owned() const {
  const Table& table = claims_.table();
  std::vector<client::Shard> owned;
  for (const client::Shard& shard : open_) {
    if (is_running_ && table.Find(shard.topic, shard.partition, LocalTime()).has_value()) {
      KVORUM_CHECK(table.PartitionCountOf(shard.topic) == shard.partition_count,
                   "invariant 53 OneOwner: node {} serves topic {} in two sizes", options_.actor,
                   shard.topic);
      owned.push_back(shard);
    }
  }
  return owned;
}

void ModelNode::Later(Duration delay, std::function<void()> action) {
  world_.queue.After(delay, [this, action = std::move(action)] {
    if (world_.queue.now() < paused_until_) {
      Later(paused_until_ - world_.queue.now(), action);
    } else if (is_running_) {
      action();
      StartCallbacks();
    }
  });
}

// --- calls ---

Duration ModelNode::DrawCallDelay() {
  return !is_calm_ && random_.OneIn(1, 8) ? DrawBetween(random_, {}, 2 * options_.terms.lease)
                                          : Duration();
}

template <typename Response>
void ModelNode::Send(const controller::Command& command,
                     std::function<void(const absl::StatusOr<Response>&)> then) {
  auto call = MakeCommandCall(world_, options_.actor, finder_.target(), command);
  call.on_leave = [](SimProcess& /*process*/, const auto& /*reply*/) {};
  call.on_result = [this, to = call.to, then](const CallResult<controller::CommandReply>& result) {
    OnCallFailed(to, result.answer.status());
    Later(DrawCallDelay(), [then, answer = result.answer] {
      answer.ok() ? then(std::get<Response>(*answer)) : then(answer.status());
    });
  };
  for (int copies = !is_calm_ && random_.OneIn(1, 10) ? 2 : 1; copies > 0; --copies) {
    world_.queue.After(DrawCallDelay(), [this, call] { StartCall(world_, random_, call); });
  }
}

void ModelNode::OnCallFailed(NodeId controller, const absl::Status& status) {
  KVORUM_CHECK(!absl::IsInvalidArgument(status), "node {} would stop: {}", options_.actor,
               status.ToString());
  KVORUM_MUTANT(ServiceResetCountsAsDeath, if (absl::IsUnknown(status)) ReportExit());
  if (!status.ok() && controller == finder_.target()) {
    absl::IsUnknown(status) ? finder_.TryAnother() : finder_.OnError(status);
  }
}

void ModelNode::Tick() {
  if (claims_.lease().HasLeft(LocalTime()) || (claims_.lease().is_stopping() && epoch_ < 0)) {
    return Kill();
  }
  Later(DrawBetween(random_, {}, options_.terms.lease / 3), [this] { Tick(); });
  AddLoads();
  if (auto renewal = claims_.Begin(LocalTime())) {
    epoch_ < 0 ? Register() : Renew(*std::move(renewal));
  }
}

void ModelNode::Register() {
  v1::RegisterBrokerRequest request;
  request.set_broker_id(options_.id);
  request.set_incarnation_id(incarnation_.ToBytes());
  v1::Endpoint& endpoint = *request.add_endpoints();
  endpoint.set_name("SERVICE");
  endpoint.set_host("node");
  // Some nodes share an identity, either with a node that has ended or with one that still runs.
  endpoint.set_port(static_cast<uint32_t>(options_.actor % 5 + 1));
  if (!options_.is_released) {
    request.mutable_topics()->Assign(options_.terms.topics.begin(), options_.terms.topics.end());
  }
  if (options_.id < 0) {
    request.set_capacity(options_.capacity);
    *request.mutable_ephemeral_lease() =
        google::protobuf::util::TimeUtil::NanosecondsToDuration(options_.terms.lease.count());
  }
  Send<v1::RegisterBrokerResponse>(request, [this, sent = incarnation_](const auto& response) {
    if (response.ok() && sent == incarnation_) {
      incarnation_ = Uuid::FromRandom(random_);
      id_ = options_.id < 0 ? response->ephemeral_id() : options_.id;
      epoch_ = response->broker_epoch();
    }
  });
}

void ModelNode::Heartbeat() {
  Later(world_.options.broker_session_timeout / 4, [this] { Heartbeat(); });
  ClientCall<controller::BrokerReportReply> call{
      .actor = options_.actor, .to = finder_.target(), .timeout = options_.terms.lease};
  call.invoke = [this, epoch = epoch_](SimProcess& process, Now now, TimePoint, auto done) {
    const auto& latest = process.node().active_controller().latest();
    if (latest != nullptr &&
        CheckBrokerEpoch(latest->brokers(), BrokerId(id_), BrokerEpoch(epoch)).ok()) {
      world_.checks->OnBrokerContact(process, id_, /*wants_fence=*/false);
    }
    v1::HeartbeatRequest request;
    request.set_broker_id(id_);
    request.set_broker_epoch(epoch);
    request.set_applied_offset(process.node().committed_image()->provenance().end_offset.value());
    process.node().requests().HandleBrokerReport(now, request, process.ContextOf(kNever),
                                                 std::move(done));
  };
  call.on_leave = [](SimProcess& /*process*/, const auto& /*reply*/) {};
  call.on_result = [](const auto& /*result*/) {};  // the renewals get the same errors
  StartCall(world_, random_, std::move(call));
}

// The partitions have very different rates, which do not depend on their owners.
void ModelNode::AddLoads() {
  const Duration now = LocalTime();
  const std::chrono::duration<double> elapsed = now - std::exchange(loaded_until_, now);
  for (const client::Shard& shard : open_) {
    if (const auto grant = claims_.table().Find(shard.topic, shard.partition, now)) {
      claims_.AddLoad(*grant, shard.partition * shard.partition * elapsed.count());
    }
  }
}

void ModelNode::ReportExit() {
  constexpr int kAttempts = 4;
  const std::optional<v1::ClaimPartitionsRequest> report = std::exchange(exit_report_, {});
  for (int attempt = 0; report.has_value() && attempt < kAttempts; ++attempt) {
    world_.queue.After(options_.terms.lease * attempt / kAttempts, [this, request = *report] {
      Send<v1::ClaimPartitionsResponse>(request, [](const auto& /*response*/) {});
    });
  }
}

void ModelNode::Renew(client::LeaseState::Renewal renewal) {
  renewal.request.set_broker_id(id_);
  renewal.request.set_broker_epoch(epoch_);
  v1::ClaimPartitionsRequest sent = renewal.request;
  if (options_.is_released) {
    sent.clear_progress();
  } else if (options_.accepts_standbys) {
    sent.set_capacity(options_.capacity);
    claims_.table().ReportLoad(LocalTime(), *sent.mutable_load());
  } else {
    sent.mutable_progress()->clear_accepts_standbys();
  }
  if (options_.has_witness) {
    v1::ClaimPartitionsRequest& report = exit_report_.emplace();
    report.set_broker_id(id_);
    report.set_broker_epoch(epoch_);
    *report.mutable_lease() = sent.lease();
    report.set_highest_token(std::numeric_limits<int64_t>::max());
    report.set_has_exited(true);
  }
  Send<v1::ClaimPartitionsResponse>(sent, [this, renewal](auto response) {
    const ErrorReason reason = GetErrorReason(response.status());
    if (response.ok()) {
      KVORUM_CHECK(options_.accepts_standbys || response->standby().empty(),
                   "node {} gets a standby that it has not accepted", options_.actor);
      if (options_.is_released) {
        response->clear_releasing_tokens();
      }
      Apply(renewal, *response);
    } else if (renewal.request.broker_epoch() == epoch_ &&
               (reason == ErrorReason::BROKER_ID_NOT_REGISTERED ||
                reason == ErrorReason::STALE_BROKER_EPOCH)) {
      epoch_ = -1;
    }
  });
}

void ModelNode::Apply(const client::LeaseState::Renewal& renewal,
                      const v1::ClaimPartitionsResponse& response) {
  if (!options_.pauses_at_responses || Owned().empty() || !random_.OneIn(1, 60)) {
    return claims_.Apply(renewal, response, LocalTime());
  }
  const Duration local_pause = claims_.table().valid_until() - LocalTime();
  const Duration pause =
      local_pause * 1'000'000 / (1'000'000 + drift_ppm_) + std::chrono::milliseconds(1);
  PauseFor(pause);
  Later(pause, [this, renewal, response] {
    const size_t owned_count = Owned().size();
    claims_.Apply(renewal, response, LocalTime());
    KVORUM_CHECK(Owned().size() <= owned_count,
                 "invariant 53 OneOwner: a late renewal revives a grant of node {}",
                 options_.actor);
  });
}

// --- callbacks ---

void ModelNode::StartCallbacks() {
  for (const Table::Group& group : {Table::kServing, Table::kPreparing}) {
    while (is_running_ && busy_slots_[group] < options_.concurrency) {
      const std::optional<Table::Task> task = claims_.Start(group, LocalTime());
      if (!task.has_value()) {
        break;
      }
      BeginCallback(group, *task);
    }
  }
}

void ModelNode::BeginCallback(const Table::Group& group, const Table::Task& task) {
  bool is_in_order = false;
  if (task.step == Table::kPrepare || task.needs_preparing) {
    is_in_order = !prepared_.contains(task.shard) && !open_.contains(task.shard);
  } else if (task.step == Table::kClose) {
    is_in_order = open_.erase(task.shard) > 0;
  } else {
    is_in_order =
        (prepared_.erase(task.shard) > 0) == options_.prepares && !open_.contains(task.shard);
  }
  KVORUM_CHECK(is_in_order, "invariant 55 CallbackOrder: step {} of {}/{} on node {}",
               int{task.step}, task.shard.topic, task.shard.partition, options_.actor);
  if (task.step == Table::kOpen && !task.needs_preparing) {
    on_gained_(*this, task.shard, task.token);
  }
  const bool hangs = !is_calm_ && random_.OneIn(1, 30);
  ++busy_slots_[group];
  Later(DrawBetween(random_, {}, hangs ? 4 * options_.terms.lease : options_.longest_callback),
        [this, group, task] { EndCallback(group, task); });
}

void ModelNode::EndCallback(const Table::Group& group, Table::Task task) {
  --busy_slots_[group];
  const bool has_succeeded = is_calm_ || !random_.OneIn(1, 30);
  if (has_succeeded && (task.step == Table::kPrepare || task.needs_preparing)) {
    prepared_.insert(task.shard);
  } else if (has_succeeded && task.step == Table::kOpen) {
    open_.insert(task.shard);
  }
  if (!has_succeeded || !std::exchange(task.needs_preparing, false)) {
    claims_.Finish(task, has_succeeded, LocalTime());
  } else if (!claims_.AbandonIfEnded(task, LocalTime())) {
    BeginCallback(group, task);
  }
}

}  // namespace kvorum::sim
