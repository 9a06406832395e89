#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// These return the limits in effect, which are the stored ones or else the defaults.
EntryUsage StoreLimits(const StoreImage& store, const MetadataLimits& defaults = {});
EntryUsage NamespaceLimits(const StoreImage& store, std::string_view name_space,
                           const MetadataLimits& defaults = {});

// Returns LIMIT_EXCEEDED if `growth` would take the namespace or the store above a limit. A lock is
// still accepted if it fits into the namespace's reserve.
absl::Status CheckEntryLimits(const CommandContext& context, std::string_view name_space,
                              const EntryUsage& growth, bool is_lock);

// Returns true unless the change from the context's entries to `after` has grown the store or a
// namespace beyond a limit.
bool IsNetGrowthAllowed(const CommandContext& context, const EntriesImage& after);

absl::StatusOr<CommandResult<v1::AlterEntryLimitsResponse>> Execute(
    const CommandContext& context, const v1::AlterEntryLimitsRequest& request);
inline bool MayGrow(const v1::AlterEntryLimitsRequest& /*request*/,
                    const MetadataImage& /*image*/) {
  return false;
}

// These return the use together with the limits.
v1::ListEntryNamespacesResponse::Namespace DescribeStore(const MetadataImage& image);
v1::ListEntryNamespacesResponse::Namespace DescribeNamespace(const MetadataImage& image,
                                                             std::string_view name_space,
                                                             const EntryUsage& usage);

// Lists the namespaces that have entries, by name. Returns INVALID_REQUEST for a bad page.
absl::StatusOr<v1::ListEntryNamespacesResponse> Query(
    const QueryContext& context, const v1::ListEntryNamespacesRequest& request);

}  // namespace kvorum
