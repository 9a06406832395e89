#include "server/commands/entries/entry_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/paging.h"
#include "server/commands/entries/entries_commands.h"

namespace kvorum {
namespace {

using LimitsRecord = v1::EntryLimitsRecord;

// Far above any machine's memory, and low enough for percentages not to overflow.
constexpr int64_t kHighestEntryLimit = int64_t{1} << 50;

EntryUsage Override(const EntryUsage& limits, const LimitsRecord& record) {
  return {record.max_entry_count() == 0 ? limits.count : record.max_entry_count(),
          record.max_size_bytes() == 0 ? limits.bytes : record.max_size_bytes()};
}

// Returns the limits of `scope` if its own record sets none.
EntryUsage InheritedLimits(const StoreImage& store, LimitsRecord::Scope scope,
                           const MetadataLimits& defaults) {
  if (scope == LimitsRecord::SCOPE_STORE) {
    return {defaults.max_entries, defaults.max_entry_bytes};
  }
  const EntryUsage limits{defaults.max_entries_per_namespace,
                          defaults.max_entry_bytes_per_namespace};
  return scope == LimitsRecord::SCOPE_EACH_NAMESPACE
             ? limits
             : Override(limits, store.LimitsOf(LimitsRecord::SCOPE_EACH_NAMESPACE));
}

// `name_space` is null for the whole store. `used` is null if there are no entries.
absl::Status CheckUsage(const std::string_view* name_space, const EntryUsage* used,
                        const EntryUsage& growth, const EntryUsage& limits) {
  const EntryUsage before = used == nullptr ? EntryUsage() : *used;
  const bool is_over_count = growth.count > 0 && before.count + growth.count > limits.count;
  if (!is_over_count && (growth.bytes <= 0 || before.bytes + growth.bytes <= limits.bytes)) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::LIMIT_EXCEEDED,
      fmt::format("the {} of {} would be {}; the limit is {}. Delete some entries, or have an "
                  "administrator raise the limit",
                  is_over_count ? "entries" : "bytes",
                  name_space == nullptr ? std::string("all namespaces")
                                        : fmt::format("namespace '{}'", *name_space),
                  is_over_count ? before.count + growth.count : before.bytes + growth.bytes,
                  is_over_count ? limits.count : limits.bytes));
}

absl::Status CheckNamespaceCount(size_t before, size_t after, size_t limit) {
  if (after <= std::max(before, limit)) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::LIMIT_EXCEEDED,
      fmt::format("the number of namespaces would be {}; the limit is {}, delete some first", after,
                  limit));
}

absl::Status CheckNewNamespace(const EntriesImage& entries, std::string_view name_space,
                               size_t limit) {
  const size_t count = entries.usage.size();
  return CheckNamespaceCount(count, entries.usage.Contains(name_space) ? count : count + 1, limit);
}

bool FitsLockReserve(const CommandContext& context, std::string_view name_space,
                     const EntryUsage& growth) {
  const EntriesImage& entries = context.image.entries();
  const MetadataLimits& limits = context.limits;
  // A namespace that holds only locks disappears between two holders, so it needs a reserve too.
  return CheckNewNamespace(entries, name_space, 2 * limits.max_entry_namespaces).ok() &&
         CheckUsage(&name_space, entries.lock_usage.Find(name_space), growth,
                    {limits.reserved_locks_per_namespace, limits.reserved_lock_bytes_per_namespace})
             .ok();
}

absl::Status ValidateLimitsRequest(const v1::AlterEntryLimitsRequest& request) {
  if (request.scope() == LimitsRecord::SCOPE_UNSPECIFIED ||
      !LimitsRecord::Scope_IsValid(request.scope())) {
    return InvalidRequest(
        "scope is missing or unknown; use SCOPE_STORE, SCOPE_EACH_NAMESPACE or SCOPE_NAMESPACE");
  }
  if (request.scope() != LimitsRecord::SCOPE_NAMESPACE && !request.namespace_().empty()) {
    return InvalidRequest("namespace is set, so the scope must be SCOPE_NAMESPACE");
  }
  if (!request.has_max_entry_count() && !request.has_max_size_bytes()) {
    return InvalidRequest("no limit is set; set max_entry_count, max_size_bytes or both");
  }
  for (const int64_t limit : {request.max_entry_count(), request.max_size_bytes()}) {
    if (limit < 0 || limit > kHighestEntryLimit) {
      return InvalidRequest(fmt::format("a limit is {}; use 1 to {}, or 0 for the default", limit,
                                        kHighestEntryLimit));
    }
  }
  return ValidateEntryPrefix(request.namespace_(), "");
}

v1::ListEntryNamespacesResponse::Namespace DescribeUsage(const EntryUsage& usage,
                                                         const EntryUsage& limits) {
  v1::ListEntryNamespacesResponse::Namespace described;
  described.set_entry_count(usage.count);
  described.set_size_bytes(usage.bytes);
  described.set_max_entry_count(limits.count);
  described.set_max_size_bytes(limits.bytes);
  return described;
}

}  // namespace

EntryUsage StoreLimits(const StoreImage& store, const MetadataLimits& defaults) {
  return Override(InheritedLimits(store, LimitsRecord::SCOPE_STORE, defaults),
                  store.LimitsOf(LimitsRecord::SCOPE_STORE));
}

EntryUsage NamespaceLimits(const StoreImage& store, std::string_view name_space,
                           const MetadataLimits& defaults) {
  return Override(InheritedLimits(store, LimitsRecord::SCOPE_NAMESPACE, defaults),
                  store.LimitsOf(LimitsRecord::SCOPE_NAMESPACE, name_space));
}

absl::Status CheckEntryLimits(const CommandContext& context, std::string_view name_space,
                              const EntryUsage& growth, bool is_lock) {
  const EntriesImage& entries = context.image.entries();
  const StoreImage& store = context.image.store();
  absl::Status status = CheckNewNamespace(entries, name_space, context.limits.max_entry_namespaces);
  status.Update(CheckUsage(&name_space, entries.usage.Find(name_space), growth,
                           NamespaceLimits(store, name_space, context.limits)));
  status.Update(CheckUsage(nullptr, &entries.total, growth, StoreLimits(store, context.limits)));
  if (status.ok() || (is_lock && FitsLockReserve(context, name_space, growth))) {
    return absl::OkStatus();
  }
  if (context.entry_excess == nullptr) {
    return status;
  }
  context.entry_excess->Update(status);
  return absl::OkStatus();
}

bool IsNetGrowthAllowed(const CommandContext& context, const EntriesImage& after) {
  const auto fits = [](const EntryUsage* before, const EntryUsage& used, const EntryUsage& limits) {
    const EntryUsage old = before == nullptr ? EntryUsage() : *before;
    return CheckUsage(nullptr, before, {used.count - old.count, used.bytes - old.bytes}, limits)
        .ok();
  };
  const EntriesImage& before = context.image.entries();
  const StoreImage& store = context.image.store();
  for (const auto& [name_space, used] : after.usage) {
    if (!fits(before.usage.Find(name_space), used,
              NamespaceLimits(store, name_space, context.limits))) {
      return false;
    }
  }
  return fits(&before.total, after.total, StoreLimits(store, context.limits)) &&
         CheckNamespaceCount(before.usage.size(), after.usage.size(),
                             context.limits.max_entry_namespaces)
             .ok();
}

absl::StatusOr<CommandResult<v1::AlterEntryLimitsResponse>> Execute(
    const CommandContext& context, const v1::AlterEntryLimitsRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateLimitsRequest(request));
  const StoreImage& store = context.image.store();
  const LimitsRecord& before = store.LimitsOf(request.scope(), request.namespace_());
  LimitsRecord after;
  after.set_scope(request.scope());
  after.set_namespace_(request.namespace_());
  after.set_max_entry_count(request.has_max_entry_count() ? request.max_entry_count()
                                                          : before.max_entry_count());
  after.set_max_size_bytes(request.has_max_size_bytes() ? request.max_size_bytes()
                                                        : before.max_size_bytes());
  CommandResult<v1::AlterEntryLimitsResponse> result;
  const EntryUsage limits =
      Override(InheritedLimits(store, request.scope(), context.limits), after);
  result.response.set_max_entry_count(limits.count);
  result.response.set_max_size_bytes(limits.bytes);
  if (after.max_entry_count() == before.max_entry_count() &&
      after.max_size_bytes() == before.max_size_bytes()) {
    return result;
  }
  if (before.scope() == LimitsRecord::SCOPE_UNSPECIFIED &&
      request.scope() == LimitsRecord::SCOPE_NAMESPACE &&
      store.limits.size() >= context.limits.max_entry_limits) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format(
            "{} namespaces have limits of their own, which is the maximum; reset some first",
            store.limits.size()));
  }
  *result.records.emplace_back().mutable_entry_limits() = std::move(after);
  return result;
}

v1::ListEntryNamespacesResponse::Namespace DescribeStore(const MetadataImage& image) {
  return DescribeUsage(image.entries().total, StoreLimits(image.store()));
}

v1::ListEntryNamespacesResponse::Namespace DescribeNamespace(const MetadataImage& image,
                                                             std::string_view name_space,
                                                             const EntryUsage& usage) {
  auto described = DescribeUsage(usage, NamespaceLimits(image.store(), name_space));
  described.mutable_name()->assign(name_space);
  return described;
}

absl::StatusOr<v1::ListEntryNamespacesResponse> Query(
    const QueryContext& context, const v1::ListEntryNamespacesRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), "entry-namespaces"));
  v1::ListEntryNamespacesResponse response;
  if (page.after().empty() && context.viewer == nullptr) {
    *response.mutable_store() = DescribeStore(context.image);
    for (const auto& [key, record] : context.image.store().limits) {
      *response.add_limits() = *record;
    }
  }
  const auto& usage = context.image.entries().usage;
  // A page token has a slash before the name, because the default namespace has an empty name.
  auto next = page.after().empty() ? usage.begin() : usage.upper_bound(page.after().substr(1));
  for (; next != usage.end(); ++next) {
    // The totals reveal something about every entry, so they need a permission for all of them.
    if (context.viewer != nullptr &&
        !context.viewer->AllowsPrefix(v1::ACL_OPERATION_DESCRIBE, v1::ACL_RESOURCE_TYPE_ENTRY,
                                      EntryResourceName(next->key, ""))) {
      continue;
    }
    auto described = DescribeNamespace(context.image, next->key, next->value);
    if (!page.Admit(described.ByteSizeLong())) {
      *response.mutable_page() = page.Continue("/" + response.namespaces().rbegin()->name());
      break;
    }
    *response.add_namespaces() = std::move(described);
  }
  return response;
}

}  // namespace kvorum
