#include "server/commands/tenants/tenant_past.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenant_reads.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/tenants/range_reader.h"
#include "server/metadata/tenants/work.h"

namespace kvorum {
namespace {

using ListedChange = v1::ListTenantChangesResponse::Change;

// An undo is one record, so it has the limits of an import's step.
constexpr int kMaxUndoneKeys = 10'000;
constexpr int64_t kMaxUndoneBytes = int64_t{3584} << 10;

void DescribeListedChange(tenants::Revision revision, const tenants::Change& change,
                          const tenants::Origin* origin, ListedChange& listed) {
  listed.set_revision(revision.value());
  listed.set_key(std::string(change.key()));
  listed.set_kind(!change.after   ? ListedChange::KIND_DELETED
                  : change.before ? ListedChange::KIND_CHANGED
                                  : ListedChange::KIND_CREATED);
  listed.set_lease((change.after ? change.after : change.before).fields().lease.value());
  if (origin != nullptr) {
    origin->ToRecord(*listed.mutable_origin());
  }
}

// Adds the operation that gives `key` its state after `revision`. Returns the bytes that it writes.
absl::StatusOr<int64_t> AddReversal(const tenants::Keyspace& keyspace, tenants::Revision revision,
                                    const v1::UndoTenantRequest::Key& key,
                                    v1::TenantTransaction& transaction) {
  const tenants::KeyVersion* live = keyspace.keys().Find(std::string_view(key.key()));
  if ((live == nullptr ? 0 : live->fields().mod_revision.value()) != key.mod_revision()) {
    return MakeError(ErrorReason::INVALID_UPDATE_VERSION,
                     "a key has changed since the difference was read, so nothing was undone");
  }
  tenants::RangeReader reader(keyspace, {key.key(), ""}, tenants::Place::After(revision));
  const tenants::KeyVersion* earlier = reader.Next() ? reader.version() : nullptr;
  if (key.takes_last_value()) {
    earlier = FindDeletedVersion(keyspace, key.key());
    if (earlier == nullptr) {
      return InvalidRequest("only a key whose deletion is in the history can take its last value");
    }
  }
  // Such a key stands for a live process, such as the holder of a lock.
  if ((live != nullptr && live->fields().lease != tenants::kNoLease) ||
      (earlier != nullptr && earlier->fields().lease != tenants::kNoLease)) {
    return InvalidRequest("a key that has or had a lease cannot be undone");
  }
  if (earlier == nullptr) {
    transaction.add_success()->mutable_deletion()->set_key(key.key());
    return std::ssize(key.key());
  }
  v1::TenantTransaction::Put& put = *transaction.add_success()->mutable_put();
  put.set_key(key.key());
  put.set_value(std::string(earlier->value()));
  return earlier->charged_bytes();
}

absl::StatusOr<v1::TenantTransaction> PlanUndo(const tenants::Keyspace& keyspace,
                                               const v1::UndoTenantRequest& request) {
  v1::TenantTransaction transaction;
  std::string_view previous;
  int64_t bytes = 0;
  for (const v1::UndoTenantRequest::Key& key : request.keys()) {
    if (key.key() <= std::exchange(previous, key.key())) {
      return InvalidRequest("the keys must be in ascending order, and not empty");
    }
    KVORUM_ASSIGN_OR_RETURN(
        const int64_t added,
        AddReversal(keyspace, tenants::Revision(request.revision()), key, transaction));
    bytes += added;
    if (bytes > kMaxUndoneBytes || transaction.success_size() > kMaxUndoneKeys) {
      return MakeError(ErrorReason::LIMIT_EXCEEDED,
                       fmt::format("an undo writes at most {} keys and {} bytes; use longer "
                                   "prefixes, and undo them one after another",
                                   kMaxUndoneKeys, kMaxUndoneBytes));
    }
  }
  return transaction;
}

}  // namespace

absl::StatusOr<v1::ListTenantChangesResponse> Query(const QueryContext& context,
                                                    const v1::ListTenantChangesRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant,
                          FindCompleteTenant(context.image, request.name()));
  const tenants::Keyspace& keyspace = tenant->keyspace;
  v1::ListTenantChangesResponse response;
  response.set_oldest_revision(keyspace.oldest_retained().value());
  response.set_oldest_time_ms(keyspace.origins().oldest_time_ms());
  tenants::Place end =
      request.before_revision() == 0
          ? tenants::Place::After(keyspace.revision())
          : tenants::Place{tenants::Revision(request.before_revision()), request.before_index()};
  for (tenants::Work work; work < tenants::kPageAllowance;) {
    const auto* found =
        keyspace.changes().FindLast([&end](tenants::Place place) { return place < end; });
    if (found == nullptr || found->key.revision < keyspace.trimmed()) {
      return response;
    }
    end = found->key;
    const tenants::Origin* origin = keyspace.origins().by_revision().Find(end.revision);
    if (request.since_ms() > 0 && (origin == nullptr || origin->time_ms() < request.since_ms())) {
      return response;
    }
    const std::string_view key = found->value.key();
    work += tenants::WorkOfKey(key);
    if (request.is_single_key() ? key == request.prefix() : key.starts_with(request.prefix())) {
      DescribeListedChange(end.revision, found->value, origin, *response.add_changes());
      work += tenants::WorkOfListing(key);
    }
  }
  response.set_next_revision(end.revision.value());
  response.set_next_index(end.index);
  return response;
}

absl::StatusOr<CommandResult<v1::UndoTenantResponse>> Execute(
    const CommandContext& context, const v1::UndoTenantRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant,
                          FindCompleteTenant(context.image, request.name()));
  if (tenant->settings->is_frozen()) {
    return InvalidRequest("the tenant is frozen; run `kvorumctl tenant thaw` first");
  }
  if (!tenant->Serves(context.generation)) {
    return InvalidRequest("the tenant does not serve yet; run `kvorumctl cluster resume` first");
  }
  if (tenant->open.has_value()) {
    return MakeError(ErrorReason::CLASS_SHED, "the tenant is applying a large write; try again");
  }
  KVORUM_RETURN_IF_ERROR(CheckRetained(*tenant, tenants::Revision(request.revision())));
  KVORUM_ASSIGN_OR_RETURN(const v1::TenantTransaction transaction,
                          PlanUndo(tenant->keyspace, request));
  tenants::WriteDecision decision = tenants::DecideTransaction(*tenant, transaction, /*slice=*/0);
  if (decision.error != v1::TENANT_ERROR_NONE) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED,
                     decision.error == v1::TENANT_ERROR_NO_SPACE
                         ? "the earlier values exceed the tenant's limit; raise its max_bytes"
                         : "the undo does not fit into one record; use longer prefixes");
  }
  CommandResult<v1::UndoTenantResponse> result;
  result.response.set_revision(decision.outcome.revision());
  if (decision.has_record()) {
    const Caller* caller = context.caller;
    const bool is_named = caller != nullptr && !caller->principal.empty();
    tenants::AddOrigin(context.wall_ms, is_named ? "undo by " + caller->principal : "undo",
                       caller == nullptr ? "" : caller->address, decision.record);
    result.records.push_back(std::move(decision.record));
  }
  return result;
}

}  // namespace kvorum
