#include "server/commands/entries/entries_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/live_session.h"
#include "server/commands/entries/entry_limits.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

absl::Status ValidateKeyText(std::string_view what, std::string_view text) {
  if (text.size() > kMaxEntryKeyBytes) {
    return MakeError(ErrorReason::INVALID_KEY, fmt::format("{} is {} bytes long; the limit is {}",
                                                           what, text.size(), kMaxEntryKeyBytes));
  }
  if (!IsPrintableUtf8(text)) {
    return MakeError(
        ErrorReason::INVALID_KEY,
        fmt::format("{} of {} bytes is not UTF-8 or holds a control character; use printable "
                    "UTF-8",
                    what, text.size()));
  }
  return absl::OkStatus();
}

absl::Status ValidateKey(std::string_view key) {
  if (key.empty()) {
    return MakeError(ErrorReason::INVALID_KEY,
                     fmt::format("key is empty; give 1 to {} bytes", kMaxEntryKeyBytes));
  }
  return ValidateKeyText("key", key);
}

// Empty is the default one.
absl::Status ValidateNamespace(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (name.size() > kMaxEntryNamespaceBytes || !std::all_of(name.begin(), name.end(), is_allowed)) {
    return MakeError(ErrorReason::INVALID_KEY,
                     fmt::format("namespace of {} bytes; use at most {} of a-z, A-Z, 0-9, '.', '_' "
                                 "and '-', or none for the default one",
                                 name.size(), kMaxEntryNamespaceBytes));
  }
  return absl::OkStatus();
}

// Of every request that names one entry.
template <typename Request>
absl::Status ValidateName(const Request& request) {
  KVORUM_RETURN_IF_ERROR(ValidateNamespace(request.namespace_()));
  return ValidateKey(request.key());
}

absl::Status LimitExceeded(std::string_view what, int64_t value, int64_t limit) {
  return MakeError(
      ErrorReason::LIMIT_EXCEEDED,
      fmt::format("{} would be {}; the limit is {}, delete some first", what, value, limit));
}

// `current`: what the key has now, or nullptr.
absl::Status ValidateOwner(const CommandContext& context, const v1::EntryOwner& owner,
                           const StoredEntry* current) {
  KVORUM_RETURN_IF_ERROR(CheckBrokerId(owner.broker_id()));
  const BrokerId id{owner.broker_id()};
  KVORUM_RETURN_IF_ERROR(
      CheckBrokerEpoch(context.image.brokers(), id, BrokerEpoch{owner.broker_epoch()}));
  if (context.image.brokers().Find(id)->is_fenced) {
    return MakeError(ErrorReason::BROKER_NOT_AVAILABLE,
                     fmt::format("broker {} is fenced, so it cannot own ephemeral entries; send "
                                 "heartbeats until it is unfenced",
                                 id));
  }
  const bool has_it_already = current != nullptr && current->has_owner() &&
                              current->owner().broker_id() == owner.broker_id();
  const size_t count = CountOwnedEntries(context.image.entries(), id) + (has_it_already ? 0 : 1);
  if (count > context.limits.max_owned_entries_per_broker) {
    return LimitExceeded(fmt::format("the entries of broker {}", id), static_cast<int64_t>(count),
                         static_cast<int64_t>(context.limits.max_owned_entries_per_broker));
  }
  return absl::OkStatus();
}

// The id of the request's session, as records spell it. `current`: as in ValidateOwner.
absl::StatusOr<std::string> SessionWithRoom(const CommandContext& context,
                                            const v1::PutEntryRequest& request,
                                            const StoredEntry* current) {
  if (request.has_owner()) {
    return InvalidRequest("owner and session_id are both set; set only one of them");
  }
  KVORUM_ASSIGN_OR_RETURN(const v1::SessionRecord* session,
                          FindLiveSession(context, request.session_id()));
  const std::string& id = session->session_id();
  if (current != nullptr && current->session_id() == id) {
    return id;
  }
  const EntryUsage used = context.image.entries().UsageOfSession(id);
  const size_t count = static_cast<size_t>(used.count) + 1;
  if (count > context.limits.max_entries_per_session) {
    return LimitExceeded(fmt::format("the entries of session {}", id), static_cast<int64_t>(count),
                         static_cast<int64_t>(context.limits.max_entries_per_session));
  }
  const int64_t bytes = used.bytes + std::ssize(request.namespace_()) + std::ssize(request.key());
  if (bytes > context.limits.max_name_bytes_per_session) {
    return LimitExceeded(fmt::format("the bytes in the keys and namespaces of session {}", id),
                         bytes, context.limits.max_name_bytes_per_session);
  }
  return id;
}

// Gives `record` the number of the lock that it writes over, if its session holds that.
absl::Status KeepLock(const MetadataImage& image, v1::EntryRecord& record) {
  if (image.sessions().sessions.empty()) {
    return absl::OkStatus();  // spares most writes the look-up
  }
  const StoredEntry* current = image.entries().Find(record.key(), record.namespace_());
  if (current != nullptr && current->lock_number() != 0) {
    record.set_lock_number(current->lock_number());
    return current->session_id() == record.session_id() ? absl::OkStatus()
                                                        : EntryLocked(record.key());
  }
  const bool is_awaited =
      image.sessions().FirstInQueue({record.namespace_(), record.key()}) != nullptr;
  return is_awaited ? EntryLocked(record.key()) : absl::OkStatus();
}

// Compare-and-set. `current_version` is 0 where the key does not exist.
absl::Status ValidateVersion(std::string_view key, int64_t expected, int64_t current_version) {
  if (expected == current_version) {
    return absl::OkStatus();
  }
  if (current_version == 0) {
    return MakeError(
        ErrorReason::INVALID_UPDATE_VERSION,
        fmt::format("key '{}' does not exist but version {} was expected; read again and retry",
                    key, expected));
  }
  return MakeError(
      ErrorReason::INVALID_UPDATE_VERSION,
      fmt::format("key '{}' is at version {} but {} was expected; read again and retry", key,
                  current_version, expected));
}

// `current` is the entry that `record` replaces, or null.
void AddStats(const StoredEntry* current, int64_t wall_ms, v1::EntryRecord& record) {
  record.set_modified_ms(wall_ms);
  record.set_created_ms(current == nullptr ? wall_ms : current->created_ms());
  if (current != nullptr) {
    record.set_created_version(current->created_version());
    record.set_rewrite_count(current->write_count());
  }
}

}  // namespace

absl::Status EntryLocked(std::string_view key) {
  return MakeError(ErrorReason::ENTRY_LOCKED,
                   fmt::format("key '{}' is a lock; only its holder can change it, and it is "
                               "deleted when the holder's session ends",
                               key));
}

absl::Status UnknownEntry(std::string_view key) {
  return MakeError(ErrorReason::UNKNOWN_KEY,
                   fmt::format("no key '{}'; put it first, or list what exists", key));
}

absl::Status ValidateEntryPrefix(std::string_view name_space, std::string_view prefix) {
  KVORUM_RETURN_IF_ERROR(ValidateNamespace(name_space));
  return ValidateKeyText("prefix", prefix);
}

absl::Status ValidateEntry(std::string_view name_space, std::string_view key,
                           std::string_view value, size_t max_value_bytes) {
  KVORUM_RETURN_IF_ERROR(ValidateNamespace(name_space));
  KVORUM_RETURN_IF_ERROR(ValidateKey(key));
  if (value.size() > max_value_bytes) {
    return MakeError(
        ErrorReason::VALUE_TOO_LARGE,
        fmt::format("value of key '{}' is {} bytes long; the limit is {}{}", key, value.size(),
                    max_value_bytes, max_value_bytes == kMaxSmallValueBytes ? " for locks" : ""));
  }
  return absl::OkStatus();
}

namespace {

// `current` is the entry that the put replaces, or null.
absl::StatusOr<v1::EntryRecord> PlanValue(const CommandContext& context,
                                          const v1::PutEntryRequest& request,
                                          const std::string& value, const StoredEntry* current,
                                          bool is_new_lock) {
  // A version of 0 means "absent"; offset 0 is the first leader's control record.
  KVORUM_CHECK(context.next_offset > Offset{0}, "next offset {}", context.next_offset);
  const bool is_lock = is_new_lock || (current != nullptr && current->lock_number() != 0);
  KVORUM_RETURN_IF_ERROR(ValidateEntry(request.namespace_(), request.key(), value,
                                       is_lock ? kMaxSmallValueBytes : kMaxEntryValueBytes));
  if (request.has_expected_version()) {
    if (request.expected_version() < 0) {
      return MakeError(ErrorReason::INVALID_REQUEST,
                       fmt::format("expected_version is {}; use a version, 0 for a key that must "
                                   "not exist, or leave it unset",
                                   request.expected_version()));
    }
    KVORUM_RETURN_IF_ERROR(ValidateVersion(request.key(), request.expected_version(),
                                           current == nullptr ? 0 : current->version()));
  }
  const auto bytes = static_cast<int64_t>(request.key().size() + value.size());
  const EntryUsage growth =
      current == nullptr ? EntryUsage{1, bytes} : EntryUsage{0, bytes - current->size_bytes()};
  KVORUM_RETURN_IF_ERROR(CheckEntryLimits(context, request.namespace_(), growth, is_lock));
  if (request.has_owner()) {
    KVORUM_RETURN_IF_ERROR(ValidateOwner(context, request.owner(), current));
  }
  v1::EntryRecord record;
  if (!request.session_id().empty()) {
    KVORUM_ASSIGN_OR_RETURN(*record.mutable_session_id(),
                            SessionWithRoom(context, request, current));
  }
  record.set_key(request.key());
  record.set_value(value);
  record.set_version(context.next_offset.value());
  record.set_namespace_(request.namespace_());
  if (request.has_owner()) {
    *record.mutable_owner() = request.owner();
  }
  AddStats(current, context.wall_ms, record);
  return record;
}

}  // namespace

absl::StatusOr<v1::EntryRecord> PlanEntry(const CommandContext& context,
                                          const v1::PutEntryRequest& request, bool is_new_lock) {
  return PlanValue(context, request, request.value(),
                   context.image.entries().Find(request.key(), request.namespace_()), is_new_lock);
}

absl::StatusOr<CommandResult<v1::PutEntryResponse>> Execute(const CommandContext& context,
                                                            const v1::PutEntryRequest& request) {
  return ExecutePut(context, request, request.value());
}

absl::StatusOr<CommandResult<v1::PutEntryResponse>> ExecutePut(const CommandContext& context,
                                                               const v1::PutEntryRequest& request,
                                                               const std::string& value) {
  const StoredEntry* current = context.image.entries().Find(request.key(), request.namespace_());
  KVORUM_ASSIGN_OR_RETURN(v1::EntryRecord record,
                          PlanValue(context, request, value, current, /*is_new_lock=*/false));
  KVORUM_RETURN_IF_ERROR(KeepLock(context.image, record));
  CommandResult<v1::PutEntryResponse> result;
  result.response.set_version(record.version());
  result.response.set_made_permanent(
      current != nullptr && !record.has_owner() && record.session_id().empty() &&
      (current->has_owner() || !current->session_id().empty() || current->expires_at() != 0));
  *result.response.mutable_stats() = StatsOf(record);
  *result.records.emplace_back().mutable_entry() = std::move(record);
  return result;
}

absl::StatusOr<CommandResult<v1::DeleteEntryResponse>> Execute(
    const CommandContext& context, const v1::DeleteEntryRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateName(request));
  if (request.has_expected_version() && request.expected_version() <= 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("expected_version is {}; use the version to be deleted, or leave "
                                 "it unset",
                                 request.expected_version()));
  }
  const StoredEntry* current = context.image.entries().Find(request.key(), request.namespace_());
  if (current == nullptr) {
    return UnknownEntry(request.key());
  }
  if (request.has_expected_version()) {
    KVORUM_RETURN_IF_ERROR(
        ValidateVersion(request.key(), request.expected_version(), current->version()));
  }
  if (current->lock_number() != 0) {
    return EntryLocked(request.key());
  }
  CommandResult<v1::DeleteEntryResponse> result;
  result.records.push_back(RemovalOf(*current));
  return result;
}

v1::MetadataRecord RemovalOf(const StoredEntry& entry) {
  v1::MetadataRecord record;
  record.mutable_remove_entry()->mutable_key()->assign(entry.key());
  record.mutable_remove_entry()->mutable_namespace_()->assign(entry.namespace_());
  return record;
}

std::string EntryResourceName(std::string_view name_space, std::string_view key) {
  return fmt::format("{}/{}", name_space, key);
}

}  // namespace kvorum
