#pragma once

#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

inline constexpr size_t kMaxEntryKeyBytes = 512;
inline constexpr size_t kMaxEntryNamespaceBytes = 64;

// "orders/key": what access control knows an entry by.
std::string EntryResourceName(std::string_view name_space, std::string_view key);

// INVALID_KEY unless keys of `name_space` could begin with `prefix`.
absl::Status ValidateEntryPrefix(std::string_view name_space, std::string_view prefix);
// Returns INVALID_KEY or VALUE_TOO_LARGE unless an entry can have this name and value.
absl::Status ValidateEntry(std::string_view name_space, std::string_view key,
                           std::string_view value, size_t max_value_bytes = kMaxEntryValueBytes);

// Returns the UNKNOWN_KEY error for `key`.
absl::Status UnknownEntry(std::string_view key);
// Returns the ENTRY_LOCKED error for `key`.
absl::Status EntryLocked(std::string_view key);

// The record that `request` would write if locks did not count.
// INVALID_KEY, VALUE_TOO_LARGE; INVALID_UPDATE_VERSION if the key is not at `expected_version`;
// LIMIT_EXCEEDED. For an owner: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH, BROKER_NOT_AVAILABLE.
// For a session: SESSION_EXPIRED. `is_new_lock` applies the limits of locks.
absl::StatusOr<v1::EntryRecord> PlanEntry(const CommandContext& context,
                                          const v1::PutEntryRequest& request,
                                          bool is_new_lock = false);

// As PlanEntry; ENTRY_LOCKED for a lock that the request's session does not hold.
absl::StatusOr<CommandResult<v1::PutEntryResponse>> Execute(const CommandContext& context,
                                                            const v1::PutEntryRequest& request);
// Like Execute, but writes `value` instead of the request's value.
absl::StatusOr<CommandResult<v1::PutEntryResponse>> ExecutePut(const CommandContext& context,
                                                               const v1::PutEntryRequest& request,
                                                               const std::string& value);

// INVALID_KEY, UNKNOWN_KEY, INVALID_UPDATE_VERSION, ENTRY_LOCKED.
absl::StatusOr<CommandResult<v1::DeleteEntryResponse>> Execute(
    const CommandContext& context, const v1::DeleteEntryRequest& request);

// Returns the record that deletes `entry`.
v1::MetadataRecord RemovalOf(const StoredEntry& entry);

// An overwrite counts too, because it adds its whole value to the log.
template <typename Put>
  requires std::same_as<Put, v1::PutEntryRequest> || std::same_as<Put, v1::PutExpiringEntryRequest>
bool MayGrow(const Put&, const MetadataImage&) {
  return true;
}
inline bool MayGrow(const v1::DeleteEntryRequest&, const MetadataImage&) { return false; }

}  // namespace kvorum
