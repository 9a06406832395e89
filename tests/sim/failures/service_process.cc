#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "tests/sim/failures/service_world.h"

namespace kvorum::sim {
namespace {

constexpr int kProcessConcurrency = 16;
constexpr Duration kOneWayDelay = std::chrono::milliseconds(5);

}  // namespace

ServiceProcess::ServiceProcess(ServiceWorld& world, ServicePod& pod)
    : world_(world),
      pod_(pod),
      release_(pod.release),
      start_(world.now_.now),
      table_(kProcessConcurrency, /*has_on_prepare=*/true),
      lease_({{kServiceTopic}, kServiceLease, std::chrono::minutes(5), std::chrono::seconds(15)}) {
  if (release_.longest_life > 0) {
    Later(Seconds(world_.Draw(release_.shortest_life, release_.longest_life)), [this] { Crash(); });
  }
  StepAfter({});
}

Duration ServiceProcess::Time() const { return world_.now_.now.time_since_epoch(); }

bool ServiceProcess::IsProven() const { return is_running_ && lease_.IsProven(table_, Time()); }

void ServiceProcess::Later(Duration delay, const std::function<void()>& action) {
  world_.After(delay, [this, action] {
    if (is_running_) {
      action();
      StartCallbacks();
    }
  });
}

void ServiceProcess::Exit() {
  is_running_ = false;
  std::erase(world_.running_, this);
  for (const int32_t shard : std::exchange(open_, {})) {
    world_.unserved_since_[shard] = world_.now_.now;
  }
}

void ServiceProcess::Crash() {
  if (!is_running_) {
    return;
  }
  Exit();
  ReportExit();
  Restart();
}

void ServiceProcess::ReportExit() {
  if (!world_.mechanisms_.has_witnesses || epoch_ < 0) {
    return;
  }
  v1::ClaimPartitionsRequest report;
  report.set_broker_id(id_);
  report.set_broker_epoch(epoch_);
  report.set_has_exited(true);
  Send(report, [](const auto& /*reply*/) {});
}

void ServiceProcess::Restart() {
  ++world_.crashes_;
  pod_.backoff = world_.now_.now - start_ > std::chrono::minutes(10) ? 0 : pod_.backoff;
  const double pause = pod_.pause > 0 ? pod_.pause : pod_.backoff + world_.Draw(1, 2);
  pod_.backoff = std::clamp(2 * pod_.backoff, 10.0, 300.0);
  world_.After(Seconds(pause), [this] { world_.StartProcess(pod_); });
}

void ServiceProcess::Stop() {
  lease_.Leave(Time());
  Wake();
}

// --- calls ---

void ServiceProcess::OnCommit(const Topic& topic) {
  int64_t epochs = 0;
  topic.partitions.VisitHostedBy(BrokerId(id_), 0, [&](int32_t index, const Partition& partition) {
    epochs += int64_t{index + 1} * (index + 1) * (partition.partition_epoch + 1'000);
    return true;
  });
  if (std::exchange(seen_epochs_, epochs) != epochs && !is_cut_) {
    Later(kOneWayDelay, [this] { Wake(); });
  }
}

void ServiceProcess::Wake() {
  is_due_ = true;
  if (!is_calling_) {
    StepAfter({});
  }
}

void ServiceProcess::StepAfter(Duration pause) {
  Later(is_due_ ? Duration() : pause, [this, timer = ++timer_] {
    if (timer == timer_) {
      Step();
    }
  });
}

void ServiceProcess::Step() {
  if (lease_.HasLeft(Time()) || (lease_.is_stopping() && epoch_ < 0)) {
    Exit();
    if (has_failed_) {
      Restart();
    }
    return;
  }
  is_due_ = false;
  client::LeaseState::Renewal renewal = lease_.Begin(table_, Time()).value();
  if (epoch_ < 0) {
    Register();
    return;
  }
  renewal.request.set_broker_id(id_);
  renewal.request.set_broker_epoch(epoch_);
  renewal.request.mutable_progress()->set_has_failed(has_failed_);
  if (world_.mechanisms_.levels_by_load) {
    AddLoads(renewal.request);
  }
  Send(renewal.request, [this, renewal](const auto& reply) { OnRenewed(renewal, reply); });
}

// The shards' rates are 1 to 5 per second.
void ServiceProcess::AddLoads(v1::ClaimPartitionsRequest& request) const {
  v1::LoadReport& load = *request.mutable_load();
  load.set_clock_ms(Time() / std::chrono::milliseconds(1));
  for (const Claim* claim : world_.committed_->claims().OfLease(BrokerEpoch(epoch_))) {
    load.add_tokens(claim->token);
    load.add_totals(static_cast<double>(load.clock_ms() * (1 + claim->partition % 5)) / 1'000);
  }
}

void ServiceProcess::Register() {
  v1::RegisterBrokerRequest request;
  request.set_broker_id(-1);
  request.set_incarnation_id(Uuid::FromRandom(world_.random_).ToBytes());
  request.set_name(pod_.name);
  request.add_topics(kServiceTopic);
  request.mutable_ephemeral_lease()->set_seconds(kServiceLease / std::chrono::seconds(1));
  v1::Endpoint& endpoint = *request.add_endpoints();
  endpoint.set_name("SERVICE");
  endpoint.set_host(pod_.name);
  endpoint.set_port(80);
  Send(request, [this](const auto& reply) {
    if (reply.ok()) {
      id_ = std::get<v1::RegisterBrokerResponse>(*reply).ephemeral_id();
      epoch_ = std::get<v1::RegisterBrokerResponse>(*reply).broker_epoch();
    }
    StepAfter(Seconds(reply.ok() ? 0 : 0.25));
  });
}

void ServiceProcess::Send(
    const controller::Command& command,
    const std::function<void(const absl::StatusOr<controller::CommandReply>&)>& then) {
  is_calling_ = true;
  const auto done = [this, then](const absl::StatusOr<controller::CommandReply>& reply) {
    Later(kOneWayDelay, [this, then, reply] {
      is_calling_ = false;
      then(reply);
    });
  };
  world_.After(kOneWayDelay, [this, command, done] {
    if (is_cut_ || !world_.controller_.is_active()) {
      done(absl::UnavailableError("no controller answers"));
    } else {
      world_.controller_.HandleCommand(world_.now_, command, {}, done);
    }
  });
}

void ServiceProcess::OnRenewed(const client::LeaseState::Renewal& renewal,
                               const absl::StatusOr<controller::CommandReply>& reply) {
  if (!reply.ok()) {
    const bool has_ended = GetErrorReason(reply.status()) == ErrorReason::BROKER_ID_NOT_REGISTERED;
    epoch_ = has_ended ? -1 : epoch_;
    StepAfter(Seconds(has_ended ? 0 : world_.Draw(0.1, 0.3)));
    return;
  }
  const auto& response = std::get<v1::ClaimPartitionsResponse>(*reply);
  is_due_ |= lease_.Apply(renewal, response, table_, Time());
  const bool is_polling = response.is_waiting() || lease_.is_stopping();
  StepAfter(is_polling ? Seconds(0.1) : renewal.sent + kServiceLease / 3 - Time());
  Later(table_.valid_until() - Time(), [] {});  // closes the shards if no renewal follows
}

// --- callbacks ---

bool ServiceProcess::Has(Release::Fault fault, int32_t shard) const {
  return release_.fault == fault && (release_.shard < 0 || release_.shard == shard);
}

void ServiceProcess::StartCallbacks() {
  for (const Table::Group& group : {Table::kServing, Table::kPreparing}) {
    while (is_running_ && busy_slots_[group] < kProcessConcurrency) {
      const std::optional<Table::Task> task = table_.Start(group, Time());
      if (!task.has_value()) {
        break;
      }
      ++busy_slots_[group];
      if (task->step == Table::kPrepare || task->needs_preparing) {
        Load(group, *task);
      } else if (task->step == Table::kOpen) {
        Open(*task);
      } else {
        if (task->step == Table::kClose && open_.erase(task->shard.partition) > 0) {
          world_.unserved_since_[task->shard.partition] = world_.now_.now;
        }
        Finish(group, *task, /*has_succeeded=*/true);
      }
    }
  }
}

void ServiceProcess::Load(const Table::Group& group, const Table::Task& task) {
  ++world_.loads_;
  const bool fails = Has(Release::kLoadFails, task.shard.partition);
  Later(Seconds(fails ? 0 : 1.5), [this, group, task, fails] {
    if (Has(Release::kLoadKills, task.shard.partition)) {
      Crash();
    } else if (Has(Release::kLoadEndsNode, task.shard.partition)) {
      has_failed_ = true;
      lease_.Leave(Time());
      Finish(group, task, /*has_succeeded=*/false);
    } else if (fails || task.step == Table::kPrepare) {
      Finish(group, task, !fails);
    } else if (table_.AbandonIfEnded(task, Time())) {
      --busy_slots_[group];
      Wake();
    } else {
      Open(task);
    }
  });
}

void ServiceProcess::Open(const Table::Task& task) {
  Later(Seconds(0.05), [this, task, shard = task.shard.partition] {
    if (Has(Release::kOpeningKills, shard)) {
      Crash();
      return;
    }
    Finish(Table::kServing, task, /*has_succeeded=*/true);
    if (table_.Find(kServiceTopic, shard, Time()).has_value()) {
      open_.insert(shard);
      world_.NoteService(shard);
    }
    if (Has(Release::kServingKills, shard)) {
      Later(Seconds(release_.serving_time), [this, shard, token = task.token] {
        const auto grant = table_.Find(kServiceTopic, shard, Time());
        if (grant.has_value() && grant->token == token) {
          Crash();
        }
      });
    }
  });
}

void ServiceProcess::Finish(const Table::Group& group, const Table::Task& task,
                            bool has_succeeded) {
  --busy_slots_[group];
  table_.Finish(task, has_succeeded, Time());
  Wake();
}

}  // namespace kvorum::sim
