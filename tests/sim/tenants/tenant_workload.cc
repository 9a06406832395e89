#include "tests/sim/tenants/tenant_workload.h"

#include <algorithm>
#include <iterator>

#include "server/base/check.h"
#include "server/commands/features/features_commands.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/tenants/tenant.h"
#include "storage/log_verifier.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/request_draws.h"
#include "tests/sim/tenants/sim_etcd_listener.h"
#include "tests/sim/tenants/tenant_run.h"
#include "tests/sim/tenants/unary_calls.h"
#include "tests/sim/tenants/watch_stream.h"

namespace kvorum::sim {
namespace {

// Its comparison fails on a leader that is at `revision`, so it appends nothing there.
etcdserverpb::TxnRequest PutIfChangedSince(int64_t revision) {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& compare = *txn.add_compare();
  compare.set_key(std::string(kTenantKeys[0]));
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_result(etcdserverpb::Compare::GREATER);
  compare.set_mod_revision(revision);
  txn.add_success()->mutable_request_put()->set_key(compare.key());
  return txn;
}

}  // namespace

TenantWorkload::TenantWorkload(World& world, TenantLineage& lineage, Random random)
    : world_(world),
      lineage_(lineage),
      random_(random),
      model_(world, lineage.used),
      checker_(world, model_),
      operator_(world, model_, random_.Fork()) {
  if (lineage_.restored.has_value()) {
    Restore();
  }
}

// The checkers follow a log from its first offset, so the backup becomes the log's first epoch, and
// not a snapshot as in production.
void TenantWorkload::Restore() {
  StorageWrite write;
  write.quorum_state = QuorumState{Epoch(1), std::nullopt, std::nullopt};
  BatchEnd end = world_.ghost.genesis();
  const auto append = [&](const std::vector<v1::MetadataRecord>& records) {
    write.append.push_back(
        MakeBatch(end.end_offset, static_cast<int32_t>(records.size()), Epoch(1),
                  /*is_control=*/false, world_.controllers.begin()->second->WallMs(),
                  std::make_shared<const std::string>(EncodeRecords(records)), end.chain_hash));
    end = EndOf(write.append.back());
  };
  append(BootstrapRecords(world_.options.bootstrap_metadata_level));
  for (const v1::MetadataRecord& record : lineage_.restored->records) {
    append({record});
  }
  for (const auto& [id, voter] : world_.bootstrap_voters.voters()) {
    const absl::Status status = world_.controllers.at(id)->disk().Apply(write);
    KVORUM_CHECK(status.ok(), "cannot restore: {}", Text(status));
  }
  restored_batches_ = write.append.size();
  model_.Restore(lineage_.restored->states, restored_batches_);
}

void TenantWorkload::Finish() {
  for (const auto& [id, machine] : world_.controllers) {
    if (machine->is_up()) {
      machine->process()->etcd_listener().Die();
    }
  }
  model_.Sweep();
  checker_.CheckEnd();
  const std::vector<GhostBatch>& batches = world_.ghost.batches();
  const GhostBatch& last =
      batches[restored_batches_ + random_.Below(batches.size() - restored_batches_)];
  // A backup has no history, but the log from which a cluster is recovered has.
  const TenantsImage image = random_.OneIn(1, 2)
                                 ? last.image->tenants().ForBackup(/*keeps_secrets=*/true)
                                 : last.image->tenants();
  TenantBackup& backup = lineage_.backups.emplace_back();
  backup.states = model_.StatesAt(last.batch.end_offset());
  TenantsCursor cursor = image.Records();
  for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
    backup.records.push_back(record);
  }
}

void TenantWorkload::Start() {
  Repeat(std::chrono::milliseconds(150), &TenantWorkload::Operate);
  Repeat(std::chrono::milliseconds(LogUniform(random_, 30, 300)), &TenantWorkload::Call);
  if (random_.OneIn(2, 3)) {
    Repeat(std::chrono::milliseconds(LogUniform(random_, 2000, 8000)), &TenantWorkload::Disturb);
  }
}

void TenantWorkload::Repeat(Duration mean, void (TenantWorkload::*step)()) {
  world_.queue.After(DrawBetween(random_, {}, mean * 2), [this, mean, step] {
    if (!is_stopped_) {
      (this->*step)();
      Repeat(mean, step);
    }
  });
}

// --- clients ---

SimProcess* TenantWorkload::DrawMember() {
  const int64_t index = random_.Between(0, std::ssize(world_.controllers) - 1);
  SimProcess* process = std::next(world_.controllers.begin(), index)->second->process();
  return process == nullptr || process->has_failed() ? nullptr : process;
}

SimEtcdCall::Setup TenantWorkload::SetupFor(SimProcess& process, uint64_t tenant) {
  return {world_, checker_, process, process.etcd_listener().DrawLoop(), tenant, random_.Fork()};
}

void TenantWorkload::Call() {
  std::vector<const TenantTimeline*> tenants;
  for (const auto& [id, tenant] : model_.tenants()) {
    if (!tenant.is_removed || random_.OneIn(1, 20)) {
      tenants.push_back(&tenant);
    }
  }
  SimProcess* process = DrawMember();
  if (process == nullptr || tenants.empty()) {
    return;
  }
  // A burst fills batches and shares barriers.
  for (int64_t count = random_.OneIn(1, 10) ? random_.Between(2, 8) : 1; count > 0; --count) {
    const auto call = DrawCall(*process, *tenants[random_.Below(tenants.size())]);
    call->loop().Accept(call);
  }
}

std::shared_ptr<SimEtcdCall> TenantWorkload::DrawCall(SimProcess& process,
                                                      const TenantTimeline& tenant) {
  constexpr size_t kMaxCallsBeforeWatch = 4;
  const SimEtcdCall::Setup setup = SetupFor(process, tenant.id);
  RequestDraws draws(random_, tenant.newest());
  const uint64_t percent = random_.Below(100);
  if (percent < 6 && process.etcd_listener().calls().size() < kMaxCallsBeforeWatch) {
    return MakeWatchStream(setup);
  }
  if (percent < 76) {
    return MakeUnaryCall(setup, percent < 34   ? draws.DrawWrite()
                                : percent < 56 ? draws.DrawTxn()
                                               : draws.DrawRead());
  }
  if (percent < 90) {
    return MakeLeaseQuery(setup, draws.DrawLease(), /*renews=*/percent < 86);
  }
  if (percent < 96) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(random_.Between(1, kTenantLeaseIds));
    grant.set_ttl(random_.Between(1, 6));
    return MakeUnaryCall(setup, grant);
  }
  if (percent < 98) {
    etcdserverpb::LeaseRevokeRequest revoke;
    revoke.set_id(draws.DrawLease());
    return MakeUnaryCall(setup, revoke);
  }
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(draws.DrawRevision());
  return MakeUnaryCall(setup, compaction);
}

void TenantWorkload::Probe(SimProcess& process, Now now) {
  // A barrier makes Raft notice the lost quorum at once, so writes do not share a probe with one.
  const bool writes = random_.OneIn(2, 3);
  std::vector<std::shared_ptr<SimEtcdCall>> calls;
  const auto stale = process.node().active_controller().latest();
  for (const auto& [id, tenant] : stale->tenants().by_id) {
    if (!model_.tenants().contains(id.value())) {
      continue;
    }
    if (writes) {
      calls.push_back(MakeUnaryCall(SetupFor(process, id.value()),
                                    PutIfChangedSince(tenant->keyspace.revision().value())));
      continue;
    }
    const etcdserverpb::TxnRequest read =
        RequestDraws(random_, model_.tenants().at(id.value()).newest()).DrawRead();
    calls.push_back(MakeUnaryCall(SetupFor(process, id.value()), read));
    for (const auto& lease : tenant->keyspace.leases()) {
      calls.push_back(
          MakeLeaseQuery(SetupFor(process, id.value()), lease.key.value(), /*renews=*/true));
    }
  }
  if (!calls.empty() && stale->provenance() == process.node().committed_image()->provenance()) {
    world_.log.Hit(Mark::kTenantIdleDeposedLeaderAsked);
  }
  process.etcd_listener().Overtake(now, calls);
  process.node().EndTurn(now);
}

// --- faults ---

void TenantWorkload::Disturb() {
  SimProcess* process = DrawMember();
  if (world_.is_calm || process == nullptr || process->is_paused()) {
    return;
  }
  const uint64_t kind = random_.Below(6);
  if (kind < 3) {
    FreezeIdleLeader(/*attempts=*/400);
  } else if (kind == 3) {
    DeafenMember(process->id().node);
  } else if (kind == 4) {
    world_.log.Line("an etcd loop of {} stalls", process->id());
    process->etcd_listener().DrawLoop().PauseUntil(
        world_.queue.now() + std::chrono::milliseconds(LogUniform(random_, 500, 12'000)));
  } else if (!process->is_shutting_down()) {
    // Its batches are still on their way, or uncommitted, when the next process sends its own.
    SimController& machine = process->machine();
    machine.Crash();
    machine.Start();
  }
}

// A leader with an uncommitted record holds all replies back, which would hide a missing
// confirmation of its leadership.
void TenantWorkload::FreezeIdleLeader(int attempts) {
  SimProcess* leader = world_.NewestLeader();
  if (is_stopped_ || world_.is_calm || leader == nullptr || leader->has_failed() ||
      leader->is_paused() || attempts == 0) {
    return;
  }
  const Node& node = leader->node();
  if (node.committed_image()->provenance().end_offset != node.core().log_end_offset()) {
    world_.queue.After(std::chrono::milliseconds(5),
                       [this, attempts] { FreezeIdleLeader(attempts - 1); });
    return;
  }
  const SimOptions& options = world_.options;
  const Duration length = options.fetch_timeout + options.election_timeout * 2 +
                          std::chrono::milliseconds(LogUniform(random_, 500, 5000));
  world_.log.Line("freeze the idle leader {} for {} ms", leader->id(),
                  length / std::chrono::milliseconds(1));
  leader->PauseUntil(world_.queue.now() + length);
}

// The member's writes are executed, and it learns of them late, or from a snapshot.
void TenantWorkload::DeafenMember(NodeId member) {
  const TimePoint until =
      world_.queue.now() + std::chrono::milliseconds(LogUniform(random_, 500, 6000));
  world_.log.Line("the links to {} are clogged", member);
  for (const auto& [id, machine] : world_.controllers) {
    world_.network->ClogLink(id, member, until);
  }
}

// --- liveness ---

std::string TenantWorkload::Missing(const std::vector<SimProcess*>& members) {
  for (SimProcess* member : members) {
    for (const std::shared_ptr<SimEtcdCall>& call : member->etcd_listener().calls()) {
      if (const std::string missing = call->Missing(); !missing.empty()) {
        return fmt::format("L13: on {}, {}", member->id(), missing);
      }
    }
  }
  std::string missing;
  for (SimProcess* member : members) {
    for (const auto& [id, tenant] : model_.tenants()) {
      if (tenant.newest().serves && !HasAnsweredWrite(*member, id)) {
        missing = fmt::format("L13: {} answers no write to {}", member->id(), tenant.name());
      }
    }
  }
  return missing.empty() ? MissingInUpkeep() : missing;
}

bool TenantWorkload::HasAnsweredWrite(SimProcess& member, uint64_t tenant) {
  LastWrite& write = last_writes_[{member.id(), tenant}];
  if (write == LastWrite::kDue) {
    write = LastWrite::kSent;
    etcdserverpb::TxnRequest txn;
    txn.add_success()->mutable_request_put()->set_key(std::string(kTenantKeys[0]));
    const auto call = MakeUnaryCall(SetupFor(member, tenant), txn, [&write](bool is_definite) {
      write = is_definite ? LastWrite::kAnswered : LastWrite::kDue;
    });
    call->loop().Accept(call);
  }
  return write == LastWrite::kAnswered;
}

std::string TenantWorkload::MissingInUpkeep() const {
  for (const auto& [id, tenant] : model_.tenants()) {
    const PlainTenant& state = tenant.newest();
    if (tenant.is_removed || state.settings->state() == v1::TENANT_STATE_IMPORTING) {
      continue;
    }
    if (!state.serves) {
      return fmt::format("L13: {} is not emptied, or does not jump", tenant.name());
    }
    if (!state.leases.empty()) {
      return fmt::format("L13: a lease of {} does not expire", tenant.name());
    }
    // No run lasts for the hour that a tenant keeps by default.
    const bool keeps_compacted = !state.settings->has_keep_history_ms();
    if ((state.trimmed < state.compacted && !keeps_compacted) ||
        (state.trimmed < state.revision &&
         tenant.HistoryBytes(state.trimmed) > state.settings->max_history_bytes())) {
      return fmt::format("L13: the history of {} is not compacted and trimmed", tenant.name());
    }
  }
  return "";
}

}  // namespace kvorum::sim
