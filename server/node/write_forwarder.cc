#include "server/node/write_forwarder.h"

#include <algorithm>
#include <utility>

#include "server/base/background_free.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/commands/tenants/tenant_ports.h"
#include "server/controller/tenant_duty.h"
#include "server/node/write_weight.h"

namespace kvorum {
namespace {

constexpr size_t kMaxBatchesInFlight = 4;
// All bytes in this file are weights. See WeightOf.
constexpr size_t kMaxForwardedBytes = size_t{4} << 20;  // of one batch
constexpr int kMaxForwardedWrites = 1'000;              // of one batch
// The log is a queue, so other tenants wait behind these bytes. More would not raise the rate,
// because a follower fetches this much at a time.
constexpr size_t kMaxTenantBytesInFlight = size_t{1} << 20;
constexpr Duration kForwardingPause = std::chrono::milliseconds(10);
// A batch whose calls fail is repeated after a quarter of its age, but at most after this time.
constexpr Duration kMaxRepeatPause = std::chrono::milliseconds(250);
// The log is contended for this long after two tenants have written.
constexpr Duration kLogContentionTime = std::chrono::seconds(10);
// A tenant then pauses for this multiple of its last round on each member, so that all members
// together mostly have at most one of its rounds in the log.
constexpr int kPausePerRound = 4;
constexpr Duration kMaxYield = std::chrono::milliseconds(400);

uint64_t ProcessNumberOf(uint64_t random, const v1::EtcdMemberRecord& member) {
  KVORUM_MUTANT(ProcessNumberReused, return static_cast<uint64_t>(member.node_id()));
  return random;
}

// Fails a write that was not sent. A whole queue of large transactions can end in one turn.
void DropUnsent(ForwardedWrite& write) {
  write.done(std::nullopt);
  DiscardInBackground(std::move(write.write));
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
    const size_t bytes = WeightOf(write.write, known == nullptr ? nullptr : &known->keyspace);
    flows_[tenant].queued.push_back(
        {std::move(write), tenant, bytes, now.now + ForwardedWrite::kTimeout});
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
    contended_until_ = last_step_.now + kLogContentionTime;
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
    SlowDown(now, batch);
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
    Flow& flow = flows_.at(batch.writes[index].tenant);
    ++flow.window;
    YieldToOthers(flow, batch);
    Take(batch, index).forwarded.done(std::move(result));
  }
}

void WriteForwarder::YieldToOthers(Flow& flow, const Batch& finished) const {
  const TimePoint now = last_step_.now;
  if (now < contended_until_ && flow.bytes_in_flight >= kMaxTenantBytesInFlight &&
      !flow.queued.empty()) {
    flow.resume_at = now + std::min(kPausePerRound * (now - finished.filled_at), kMaxYield);
  }
}

WriteForwarder::Write WriteForwarder::Take(Batch& batch, int index) {
  Write write = std::move(batch.writes[index]);
  batch.writes[index].forwarded.done = nullptr;
  --batch.unsettled;
  Flow& flow = flows_.at(write.tenant);
  --flow.writes_in_flight;
  flow.bytes_in_flight -= write.bytes;
  return write;
}

void WriteForwarder::SlowDown(Now now, const Batch& batch) {
  if (batch.unsettled == 0) {
    return;
  }
  std::map<TenantId, std::pair<size_t, size_t>> counts;  // of the executed writes, and of all
  for (const Write& write : batch.writes) {
    auto& [executed, all] = counts[write.tenant];
    executed += write.forwarded.done ? 0 : 1;
    ++all;
  }
  for (const auto& [tenant, count] : counts) {
    if (count.first < count.second) {
      Flow& flow = flows_.at(tenant);
      // Another tenant can use up one batch, so only a repeated refusal causes a pause.
      if (count.first == 0 && flow.window == 1) {
        flow.resume_at = now.now + kForwardingPause;
      }
      flow.window = std::max<size_t>(count.first, 1);
    }
  }
}

void WriteForwarder::Requeue(Batch& batch) {
  for (int i = static_cast<int>(batch.writes.size()) - 1; batch.unsettled > 0; --i) {
    if (batch.writes[i].forwarded.done) {
      Write write = Take(batch, i);
      write.forwarded.write = batch.request->writes(i);
      std::deque<Write>& queue = flows_.at(write.tenant).queued;
      const auto at = std::ranges::lower_bound(queue, write.deadline, {}, &Write::deadline);
      queue.insert(at, std::move(write));
    }
  }
}

void WriteForwarder::ExpireQueued(Now now) {
  for (auto at = flows_.begin(); at != flows_.end();) {
    std::deque<Write>& queue = at->second.queued;
    for (; !queue.empty() && queue.front().deadline <= now.now; queue.pop_front()) {
      DropUnsent(queue.front().forwarded);
    }
    at = queue.empty() && at->second.writes_in_flight == 0 ? flows_.erase(at) : std::next(at);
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
  ExpireQueued({kNever});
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
  ExpireQueued(now);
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
      next_registration_ = last_step_.now + 10 * kForwardingPause;
    };
    Submit(now, std::move(writes));
  }
}

TimePoint WriteForwarder::Flow::NextSend() const {
  const bool may_send =
      !queued.empty() && writes_in_flight < window && bytes_in_flight < kMaxTenantBytesInFlight;
  return may_send ? resume_at : kNever;
}

TimePoint WriteForwarder::NextBatch() const {
  if (flows_.empty() || !ports_.core.leader_id().has_value() ||
      (ports_.core.is_leader() &&
       !(ports_.serving_state.CheckLeads("").ok() && ports_.accepts_commands()))) {
    return kNever;
  }
  const auto in_flight = std::ranges::count_if(batches_, [this](const auto& entry) {
    return Epoch(entry.second.request->epoch()) == ports_.core.epoch();
  });
  TimePoint next = kNever;
  if (std::cmp_less(in_flight, kMaxBatchesInFlight)) {
    for (const auto& [tenant, flow] : flows_) {
      next = std::min(next, flow.NextSend());
    }
  }
  return next;
}

bool WriteForwarder::Fill(Now now, v1::ForwardWritesRequest& request, Batch& batch) {
  std::deque<std::pair<TenantId, Flow*>> turns;
  for (auto& [tenant, flow] : flows_) {
    turns.emplace_back(tenant, &flow);
  }
  std::ranges::rotate(turns, std::ranges::find_if(turns, [this](const auto& one) {
                        return one.first > last_served_;
                      }));
  for (size_t bytes = 0; !turns.empty() && request.writes_size() < kMaxForwardedWrites;
       turns.pop_front()) {
    const auto [tenant, flow] = turns.front();
    if (flow->NextSend() > now.now) {
      continue;
    }
    Write& write = flow->queued.front();
    if (bytes > 0 && bytes + write.bytes > kMaxForwardedBytes) {
      break;
    }
    last_served_ = tenant;
    if (write.forwarded.is_cancelled != nullptr && write.forwarded.is_cancelled->is_set()) {
      DropUnsent(write.forwarded);
    } else {
      bytes += write.bytes;
      ++flow->writes_in_flight;
      flow->bytes_in_flight += write.bytes;
      batch.first_deadline = std::min(batch.first_deadline, write.deadline);
      *request.add_writes() = std::move(write.forwarded.write);
      batch.writes.push_back(std::move(write));
    }
    flow->queued.pop_front();
    turns.emplace_back(tenant, flow);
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
    batch.send_at = now.now + kForwardingPause;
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
    batch->second.send_at = now.now + std::clamp(age / 4, kForwardingPause, kMaxRepeatPause);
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
  for (const auto& [tenant, flow] : flows_) {
    next = std::min(next, flow.queued.empty() ? kNever : flow.queued.front().deadline);
  }
  return next;
}

}  // namespace kvorum
