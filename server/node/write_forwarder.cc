#include "server/node/write_forwarder.h"

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/commands/tenants/tenant_ports.h"
#include "server/controller/tenant_duty.h"
#include "server/node/write_work.h"

namespace kvorum {
namespace {

constexpr size_t kMaxBatchesInFlight = 4;
// A batch whose calls fail is repeated after a quarter of its age, but at most after this time.
constexpr Duration kMaxRepeatPause = std::chrono::milliseconds(250);

uint64_t ProcessNumberOf(uint64_t random, const v1::EtcdMemberRecord& member) {
  KVORUM_MUTANT(ProcessNumberReused, return static_cast<uint64_t>(member.node_id()));
  return random;
}

}  // namespace

WriteForwarder::WriteForwarder(Ports ports, uint64_t process, v1::EtcdMemberRecord member)
    : ports_(std::move(ports)),
      process_(ProcessNumberOf(process, member)),
      member_(std::move(member)) {
  ports_.applier.CollectOutcomesOf(process_);
}

void WriteForwarder::Submit(Now now, std::vector<ForwardedWrite> writes) {
  for (ForwardedWrite& write : writes) {
    if (is_stopped_) {
      write.done(std::nullopt);
      continue;
    }
    const TenantId tenant(write.write.tenant_id());
    const tenants::Tenant* known = ports_.applier.image()->tenants().Find(tenant);
    const tenants::Work work =
        WorkOfForwarding(write.write, known == nullptr ? nullptr : &known->keyspace);
    queue_.Add({std::move(write), tenant, work, now.now + ForwardedWrite::kTimeout});
  }
}

void WriteForwarder::Execute(Now now, const v1::ForwardWritesRequest& request, Done done) {
  bool is_its_epoch = Epoch(request.epoch()) == ports_.core.epoch();
  KVORUM_MUTANT(ForwardedToAnyEpoch, is_its_epoch = true);
  // The sender repeats a refused batch, so no client can make the disk's queue grow without bound.
  if (!ports_.serving_state.CheckLeads("").ok() || !is_its_epoch || !ports_.accepts_commands()) {
    done(MakeError(ErrorReason::NOT_CONTROLLER, "this controller cannot execute that batch now"));
    return;
  }
  ports_.controller.tenants().HandleWrites(now, request, std::move(done));
}

// --- outcomes ---

void WriteForwarder::SettleTagged() {
  if (ports_.applier.TakeWriterChanges() > 0) {
    queue_.OnContention(last_step_.now);
  }
  for (v1::TenantOutcome& outcome : ports_.applier.TakeOutcomes()) {
    if (const auto batch = batches_.find(outcome.batch()); batch != batches_.end()) {
      const int index = outcome.index();
      v1::TenantWriteResult result;
      *result.mutable_outcome() = std::move(outcome);
      Settle(batch->second, index, std::move(result));
    }
  }
}

void WriteForwarder::SettleBatch(Now now, Batch& batch) {
  const Provenance& applied = ports_.applier.image()->provenance();
  Offset applied_end = applied.end_offset;
  Epoch applied_epoch = applied.last_epoch;
  KVORUM_MUTANT(ResentBeforeApplied, applied_end = applied_end + 1'000);
  KVORUM_MUTANT(ResentAtElection, applied_epoch = ports_.core.epoch());
  if (batch.response.has_value() && applied_end >= Offset(batch.response->end_offset())) {
    for (v1::TenantWriteResult& result : *batch.response->mutable_results()) {
      const int index = result.outcome().index();
      Settle(batch, index, std::move(result));
    }
    if (batch.unsettled > 0) {
      queue_.SlowDown(now.now, batch.writes);
    }
    Requeue(batch);
  } else if (applied_epoch > Epoch(batch.request->epoch())) {
    Requeue(batch);
  } else if (batch.first_deadline <= now.now) {
    batch.first_deadline = kNever;
    for (int i = 0; std::cmp_less(i, batch.writes.size()); ++i) {
      if (const TimePoint deadline = batch.writes[i].deadline; deadline <= now.now) {
        Settle(batch, i, std::nullopt);
      } else {
        batch.first_deadline = std::min(batch.first_deadline, deadline);
      }
    }
  }
}

void WriteForwarder::Settle(Batch& batch, int index, std::optional<v1::TenantWriteResult> result) {
  if (index >= 0 && std::cmp_less(index, batch.writes.size()) &&
      batch.writes[index].forwarded.done) {
    queue_.OnSettled(last_step_.now, batch.writes[index], last_step_.now - batch.filled_at);
    Take(batch, index).forwarded.done(std::move(result));
  }
}

WriteForwarder::Write WriteForwarder::Take(Batch& batch, int index) {
  Write write = std::move(batch.writes[index]);
  batch.writes[index].forwarded.done = nullptr;
  --batch.unsettled;
  return write;
}

void WriteForwarder::Requeue(Batch& batch) {
  for (int i = static_cast<int>(batch.writes.size()) - 1; batch.unsettled > 0; --i) {
    if (batch.writes[i].forwarded.done) {
      Write write = Take(batch, i);
      write.forwarded.write = batch.request->writes(i);
      queue_.Return(std::move(write));
    }
  }
}

void WriteForwarder::OnSnapshotLoaded() {
  SettleTagged();
  KVORUM_MUTANT(ResentAfterSnapshot, return);
  for (auto& [number, batch] : std::exchange(batches_, {})) {
    for (int i = 0; batch.unsettled > 0; ++i) {
      Settle(batch, i, std::nullopt);
    }
  }
}

void WriteForwarder::Stop() {
  is_stopped_ = true;
  OnSnapshotLoaded();
  queue_.Expire(kNever);
}

// --- sending ---

void WriteForwarder::Step(Now now) {
  last_step_ = now;
  SettleTagged();
  for (auto at = batches_.begin(); at != batches_.end();) {
    Batch& batch = at->second;
    SettleBatch(now, batch);
    if (batch.unsettled > 0 && batch.send_at <= now.now) {
      KVORUM_MUTANT(ResentAfterFailure, Requeue(batch); at = batches_.erase(at); continue);
      Send(now, batch);
    }
    at = batch.unsettled == 0 ? batches_.erase(at) : std::next(at);
  }
  queue_.Expire(now.now);
  MaybeRegister(now);
  while (NextBatch() <= now.now && !has_executed_locally_) {
    auto request = std::make_shared<v1::ForwardWritesRequest>();
    Batch batch;
    if (!Fill(now, *request, batch)) {
      break;
    }
    ports_.read_offsets.AddressToLeader(*request->mutable_header());
    request->set_process(process_);
    request->set_batch(++last_number_);
    request->set_epoch(ports_.core.epoch().value());
    batch.request = std::move(request);
    batch.filled_at = now.now;
    Send(now, batches_.emplace(last_number_, std::move(batch)).first->second);
  }
}

void WriteForwarder::MaybeRegister(Now now) {
  const TenantsImage& tenants = ports_.applier.image()->tenants();
  if (tenants.by_id.empty() || now.now < next_registration_ ||
      !ports_.serving_state.has_caught_up()) {
    return;
  }
  if (kvorum::tenants::FindMemberChange(tenants, member_).has_value()) {
    next_registration_ = now.now + ForwardedWrite::kTimeout;
    std::vector<ForwardedWrite> writes(1);
    *writes[0].write.mutable_member() = member_;
    writes[0].done = [this](const auto&) {
      next_registration_ = last_step_.now + 10 * WriteQueue::kPause;
    };
    Submit(now, std::move(writes));
  }
}

TimePoint WriteForwarder::NextBatch() const {
  const TimePoint next = queue_.NextSend();
  if (next == kNever || !ports_.core.leader_id().has_value() ||
      (ports_.core.is_leader() &&
       !(ports_.serving_state.CheckLeads("").ok() && ports_.accepts_commands()))) {
    return kNever;
  }
  const auto in_flight = std::ranges::count_if(batches_, [this](const auto& entry) {
    return Epoch(entry.second.request->epoch()) == ports_.core.epoch();
  });
  return std::cmp_less(in_flight, kMaxBatchesInFlight) ? next : kNever;
}

bool WriteForwarder::Fill(Now now, v1::ForwardWritesRequest& request, Batch& batch) {
  batch.writes = queue_.TakeBatch(now.now);
  for (Write& write : batch.writes) {
    batch.first_deadline = std::min(batch.first_deadline, write.deadline);
    *request.add_writes() = std::move(write.forwarded.write);
  }
  batch.unsettled = batch.writes.size();
  return batch.unsettled > 0;
}

void WriteForwarder::Send(Now now, Batch& batch) {
  const int64_t number = batch.request->batch();
  batch.send_at = kNever;
  if (Epoch(batch.request->epoch()) != ports_.core.epoch()) {
    return;  // the next epoch's first record settles it
  }
  if (ports_.core.is_leader()) {
    has_executed_locally_ = true;
    Execute(now, *batch.request,
            [this, number](auto response) { OnResponse(last_step_, number, std::move(response)); });
    return;
  }
  v1::RaftRequestHeader header;
  const raft::Voter* leader = ports_.read_offsets.AddressToLeader(header);
  if (leader != nullptr && !batch.request->header().has_receiver()) {
    auto addressed = std::make_shared<v1::ForwardWritesRequest>(*batch.request);
    *addressed->mutable_header() = std::move(header);
    batch.request = std::move(addressed);
  }
  const auto done = [this, number](absl::StatusOr<v1::ForwardWritesResponse> response) {
    ports_.host.RunOrPost([this, number, response = std::move(response)](Now later) mutable {
      OnResponse(later, number, std::move(response));
    });
  };
  if (leader == nullptr || !ports_.transport.SendWrites(*leader, batch.request, done)) {
    batch.send_at = now.now + WriteQueue::kPause;
  }
}

void WriteForwarder::OnResponse(Now now, int64_t number,
                                absl::StatusOr<v1::ForwardWritesResponse> response) {
  auto batch = batches_.find(number);
  KVORUM_MUTANT(OldReplyCounts, batch = batches_.lower_bound(number));
  if (batch == batches_.end()) {
    return;
  }
  if (response.ok()) {
    batch->second.response = *std::move(response);
  } else if (absl::IsOutOfRange(response.status())) {
    // A repetition would be too large again, and the tenant's other writes would wait behind it.
    for (Write& write : batch->second.writes) {
      write.deadline = now.now;
    }
    batch->second.first_deadline = now.now;
  } else {
    const Duration age = now.now - batch->second.filled_at;
    batch->second.send_at = now.now + std::clamp(age / 4, WriteQueue::kPause, kMaxRepeatPause);
  }
}

TimePoint WriteForwarder::NextDeadline() const {
  // The leader executes one batch of its own in each turn, so more can be waiting.
  TimePoint next = std::max(NextBatch(), last_step_.now);
  for (const auto& [number, batch] : batches_) {
    const bool can_settle = batch.response.has_value() &&
                            ports_.applier.applied_end() >= Offset(batch.response->end_offset());
    next = std::min({next, batch.first_deadline, can_settle ? last_step_.now : batch.send_at});
  }
  return std::min(next, queue_.NextExpiry());
}

}  // namespace kvorum
