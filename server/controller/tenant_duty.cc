#include "server/controller/tenant_duty.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/commands/tenants/tenant_outcome.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/controller/tenants/record_demand.h"
#include "server/metadata/tenants/lock_wait.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::controller {
namespace {

// Returns the request if `command` begins an import, and otherwise null.
const v1::ImportTenantRequest* FindImportBegin(const CommandRequest& command) {
  const auto* request = std::get_if<v1::ImportTenantRequest>(&command);
  return request != nullptr && request->has_begin() ? request : nullptr;
}

std::string_view CallerOf(const v1::TenantWrite& write) {
  return write.certificate().empty() ? write.principal() : write.certificate();
}

// Names the same prefix as the member that has received the write.
tenants::Account::Source SourceOf(const v1::TenantWrite& write) {
  const v1::TenantTransaction& transaction = write.transaction();
  std::string_view key;
  if (!transaction.comparisons().empty()) {
    key = transaction.comparisons(0).key();
  } else if (!transaction.success().empty()) {
    const v1::TenantTransaction::Operation& first = transaction.success(0);
    key = first.has_put() ? first.put().key() : first.deletion().key();
  }
  return {CallerOf(write), write.address(), tenants::TrafficPrefixOf(key)};
}

// Returns the work of a record of an import or an undo.
tenants::Work WorkOfRecord(const v1::MetadataRecord& record) {
  const v1::TenantContentRecord& content = record.tenant_content();
  const int changes =
      content.keys_size() + content.leases_size() + record.tenant_revision().change_count();
  return tenants::kWorkOfBatch + changes * tenants::kWorkOfChange +
         tenants::WorkOfRequest(record.ByteSizeLong());
}

}  // namespace

TenantDuty::TenantDuty(const ControllerConfig& config, uint64_t generation, Plan& plan,
                       DeferredReplies& replies, AuditTrail& audit, Random& random)
    : config_(config),
      generation_(generation),
      plan_(plan),
      replies_(replies),
      audit_(audit),
      leases_(plan, accounts_, generation, config.tenant_slice),
      upkeep_(plan, room_, accounts_, random, generation, config.tenant_slice,
              config.policy.secure_bytes) {}

void TenantDuty::Start(TimePoint now) {
  for (const auto& [id, tenant] : plan_.latest()->tenants().by_id) {
    leases_.Restart(id);
    upkeep_.Note(now, id);
    // An earlier leader's clock says nothing about the time that has passed.
    if (tenants::AwaitsBackup(*tenant) && !plan_.latest()->features().has_tenant_protection()) {
      // Level 12 cannot store the time to live of the backup's leases.
      upkeep_.AwaitLockHolders(now, id, std::chrono::seconds(tenants::kLongestLockSeconds));
    } else if (!tenant->IsReady(generation_)) {
      upkeep_.AwaitLockHolders(now, id, tenants::LockWaitOf(*tenant, generation_));
    }
  }
}

void TenantDuty::Stop() {
  leases_.Clear();
  upkeep_.Clear();
  senders_.clear();
  writes_ = {};
  room_ = {};
  next_room_update_ = {};
}

void TenantDuty::UpdateRoom(TimePoint now) {
  if (now < next_room_update_) {
    return;
  }
  next_room_update_ = now + TenantUpkeep::kVisitInterval;
  // A controller without an etcd listener never takes the accounts.
  std::erase_if(accounts_, [this](const auto& entry) {
    return plan_.latest()->tenants().Find(entry.first) == nullptr;
  });
  room_.ExpireReservations(now, plan_.latest()->tenants());
  for (const TenantId id : room_.Update(*plan_.latest(), plan_.log().room())) {
    upkeep_.Note(now, id);
  }
}

void TenantDuty::HandleWrites(Now now, const v1::ForwardWritesRequest& request,
                              Done<v1::ForwardWritesResponse> done) {
  const DeferredReplies::Arrival arrival =
      replies_.Arrive(now.now + config_.default_command_timeout);
  v1::ForwardWritesResponse response;
  bool is_new = senders_[request.process()].Admit(request.batch());
  KVORUM_MUTANT(ForwardedBatchTwice, is_new = true);
  if (is_new) {
    ExecuteBatch(now, request, response);
  }
  response.set_end_offset(plan_.latest()->provenance().end_offset.value());
  KVORUM_MUTANT(TenantReplyAtOnce, return done(std::move(response)));
  KVORUM_MUTANT(TenantReplyUnconfirmed, return replies_.SendCommitted<v1::ForwardWritesResponse>(
                                            std::move(response), arrival.deadline, done));
  KVORUM_MUTANT(TenantReplyKept, done = [done, response](const auto&) { done(response); });
  replies_.Send<v1::ForwardWritesResponse>(std::move(response), arrival, std::move(done));
}

void TenantDuty::ExecuteBatch(Now now, const v1::ForwardWritesRequest& request,
                              v1::ForwardWritesResponse& response) {
  UpdateRoom(now.now);
  Execution execution{request, response, /*has_disk=*/plan_.log().CheckGrowth().ok()};
  for (int i = 0; i < request.writes_size(); ++i) {
    writes_.Push(TenantId(request.writes(i).tenant_id()), i);
  }
  std::vector<TenantId> waiting;  // they get no further turn until they are charged
  for (tenants::Work budget = tenants::WritesAllowance(config_.tenant_slice);
       budget > tenants::kNoWork && writes_.has_ready();) {
    const auto [tenant, index] = writes_.Pop().value();
    if (MustWait(now, request.writes(index))) {
      waiting.push_back(tenant);
      continue;
    }
    const tenants::Work work = ExecuteWrite(now, index, execution);
    writes_.Charge(tenant, work);
    accounts_[tenant].Charge(SourceOf(request.writes(index)), {.work = work});
    budget -= work;
  }
  for (const TenantId tenant : waiting) {
    writes_.Charge(tenant, tenants::kNoWork);
  }
  writes_.DropReady();
  plan_.Append(now, std::move(execution.small_writes));
}

bool TenantDuty::MustWait(Now now, const v1::TenantWrite& write) {
  const tenants::Tenant* tenant = plan_.latest()->tenants().Find(TenantId(write.tenant_id()));
  if (tenant == nullptr || !tenant->Serves(generation_)) {
    return false;
  }
  const bool waits = tenant->open.has_value() ||
                     (write.has_transaction() && room_.MustSlow(*plan_.latest(), *tenant));
  if (waits) {
    upkeep_.Note(now.now, tenant->id());
  }
  return waits;
}

tenants::Work TenantDuty::ExecuteWrite(Now now, int index, Execution& execution) {
  auto& [request, response, has_disk, small_writes] = execution;
  const v1::TenantWrite& write = request.writes(index);
  tenants::WriteDecision decision =
      tenants::DecideWrite(*plan_.latest(), generation_, config_.tenant_slice, write);
  if (!room_.Admit(*plan_.latest(), decision.record, has_disk).ok()) {
    decision = {.error = v1::TENANT_ERROR_NO_SPACE, .work = decision.work};
  }
  // An exposed controller would stop when it applies the credential.
  if (write.has_auth() && AddsFirstCredential(plan_.latest()->tenants(), {decision.record}) &&
      plan_.log().FindExposedNode().has_value()) {
    decision = {.error = v1::TENANT_ERROR_CONTROLLER_OPEN, .work = decision.work};
  }
  decision.outcome.set_process(request.process());
  decision.outcome.set_batch(request.batch());
  decision.outcome.set_index(index);
  if (!decision.has_record()) {
    v1::TenantWriteResult& result = *response.add_results();
    result.set_error(decision.error);
    *result.mutable_outcome() = std::move(decision.outcome);
    return tenants::kWorkOfEntry + decision.work;
  }
  if (write.has_grant()) {
    leases_.Extend(now.now, TenantId(write.tenant_id()), tenants::LeaseId(write.grant().lease_id()),
                   decision.record.tenant_lease().ttl_seconds());
  } else if (write.has_revoke_lease()) {
    leases_.Forget(TenantId(write.tenant_id()), tenants::LeaseId(write.revoke_lease()));
  }
  tenants::AddOrigin(now.wall_ms, CallerOf(write), write.address(), decision.record);
  std::vector<v1::MetadataRecord> records(2);
  records[0] = std::move(decision.record);
  records[1] = MakeTenantOutcomeRecord(std::move(decision.outcome));
  // A batch costs each controller about as much as a small write, and no stream shows these.
  if (write.has_transaction() && decision.work <= tenants::kWorkOfBatch) {
    plan_.Extend(now, std::move(records), small_writes);
  } else {
    plan_.Append(now, std::exchange(small_writes, {}));
    if (write.has_auth()) {
      const Caller caller{write.principal(), write.address()};
      audit_.Note(&caller, records, *plan_.latest(), plan_.latest()->provenance().end_offset);
    }
    plan_.AppendBatch(now, std::move(records));
  }
  upkeep_.NoteWrite(now.now, TenantId(write.tenant_id()));
  return tenants::kWorkOfEntry + decision.work;
}

void TenantDuty::ExtendLeases(Now now, const v1::ReadBarrierRequest& request) {
  v1::ReadBarrierResponse unconfirmed;
  leases_.Answer(now.now, request, unconfirmed);
}

void TenantDuty::HandleLeases(Now now, const v1::ReadBarrierRequest& request,
                              v1::ReadBarrierResponse response,
                              Done<v1::ReadBarrierResponse> done) {
  if (leases_.Answer(now.now, request, response)) {
    done(std::move(response));
    return;
  }
  response.set_read_offset(plan_.latest()->provenance().end_offset.value());
  replies_.SendCommitted<v1::ReadBarrierResponse>(
      std::move(response), now.now + config_.default_command_timeout, std::move(done));
}

absl::Status TenantDuty::Admit(Now now, const CommandRequest& command,
                               const std::vector<v1::MetadataRecord>& records) {
  // The first step has admitted an import's users, and a refusal now would leave the tenant down.
  if (const auto* import = std::get_if<v1::ImportTenantRequest>(&command);
      import != nullptr && import->has_finish()) {
    return absl::OkStatus();
  }
  UpdateRoom(now.now);
  const MetadataImage& image = *plan_.latest();
  if (const v1::ImportTenantRequest* import = FindImportBegin(command)) {
    const v1::TenantRecord& settings = records.front().tenant();
    const tenants::Tenant* tenant = image.tenants().Find(TenantId(settings.id()));
    KVORUM_RETURN_IF_ERROR(room_.CheckMemory(
        image, TenantId(settings.id()),
        MemoryAfterImport(settings, *import) - (tenant == nullptr ? 0 : tenant->LiveMemory())));
  }
  for (const v1::MetadataRecord& record : records) {
    // MayGrow has settled the disks. It exempts changes with which an operator stops a writer.
    KVORUM_RETURN_IF_ERROR(room_.Admit(image, record, /*has_disk=*/true));
  }
  return absl::OkStatus();
}

void TenantDuty::BeforeAppend(Now now, const CommandRequest& command,
                              const std::vector<v1::MetadataRecord>& records) {
  if (!records.empty() && records.front().has_tenant_revision()) {
    const TenantId id(records.front().tenant_revision().tenant_id());
    upkeep_.NoteWrite(now.now, id);
    accounts_[id].Charge({}, {.work = WorkOfRecord(records.front())});
  }
  if (!records.empty() && records.front().has_tenant_content()) {
    const TenantId id(records.front().tenant_content().tenant_id());
    room_.ExtendReservation(now.now, id);
    accounts_[id].Charge({}, {.work = WorkOfRecord(records.front())});
  }
  if (const auto* close = std::get_if<v1::CloseSessionRequest>(&command);
      close != nullptr && close->lost_sessions()) {
    for (const auto& [id, tenant] : plan_.latest()->tenants().by_id) {
      if (tenant->settings->generation() != generation_) {
        upkeep_.AwaitLockHolders(now.now, id, Duration::zero());
      }
    }
  }
  if (records.empty() || !records.front().has_tenant()) {
    return;
  }
  const v1::TenantRecord& record = records.front().tenant();
  const tenants::Tenant* before = plan_.latest()->tenants().Find(TenantId(record.id()));
  if (const v1::ImportTenantRequest* import = FindImportBegin(command)) {
    room_.Reserve(now.now, TenantId(record.id()), MemoryAfterImport(record, *import));
    // The wait of a tenant that is not ready has begun earlier.
    if (before == nullptr || before->IsReady(generation_) ||
        import->begin().lock_holders_stopped()) {
      upkeep_.AwaitLockHolders(now.now, TenantId(record.id()),
                               tenants::LockWaitOfImport(before, generation_, *import));
    }
  } else if (record.import_id() == 0 || record.state() == v1::TENANT_STATE_DELETING) {
    room_.Release(TenantId(record.id()));
  }
  if (record.state() == v1::TENANT_STATE_DELETING) {
    upkeep_.AwaitLockHolders(now.now, TenantId(record.id()), Duration::zero());
  }
  if (record.state() != v1::TENANT_STATE_SERVING || record.is_frozen()) {
    leases_.Drop(TenantId(record.id()));
  } else if (before != nullptr && (before->settings->state() == v1::TENANT_STATE_IMPORTING ||
                                   before->settings->is_frozen())) {
    leases_.Restart(TenantId(record.id()));
  }
  upkeep_.Note(now.now, TenantId(record.id()));
}

void TenantDuty::HandleTimer(Now now) {
  UpdateRoom(now.now);
  upkeep_.HandleTimer(now);
  leases_.HandleTimer(now, [&](TenantId id) { upkeep_.NoteWrite(now.now, id); });
}

TimePoint TenantDuty::NextDeadline() const {
  return std::min(upkeep_.NextDeadline(), leases_.NextDeadline());
}

}  // namespace kvorum::controller
