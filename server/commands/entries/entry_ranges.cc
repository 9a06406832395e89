#include "server/commands/entries/entry_ranges.h"

#include <fmt/format.h>

#include <set>
#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/common/item_status.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/key_window.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

using EntryDeletions = CommandResult<v1::DeleteEntriesResponse>;

absl::Status RangeChanged(const v1::KeyRange& range, std::string_view how) {
  return MakeError(
      ErrorReason::INVALID_UPDATE_VERSION,
      fmt::format("the range with prefix {} has changed, because {}; read again and retry",
                  ShownText(range.prefix()), how));
}

absl::Status AddRangeDeletions(const EntriesImage& image, const v1::KeyRange& range,
                               EntryDeletions& result) {
  KVORUM_RETURN_IF_ERROR(ValidateKeyRange(range));
  const KeyWindow window(range);
  int64_t examined = 0;
  for (auto at = image.entries.lower_bound(window.start());
       at != image.entries.end() && window.Contains(at->key); ++at) {
    KVORUM_RETURN_IF_ERROR(CheckExaminedEntries(++examined));
    bool is_lock = at->value->lock_number() != 0;
    KVORUM_MUTANT(RangeDeletesLocks, is_lock = false);
    if (is_lock) {
      result.response.set_skipped_lock_count(result.response.skipped_lock_count() + 1);
    } else if (result.records.size() == kMaxRecordsPerBatch) {
      return MakeError(ErrorReason::POLICY_VIOLATION,
                       fmt::format("the range has more than {} entries, which is the limit of one "
                                   "commit; delete it in parts",
                                   kMaxRecordsPerBatch));
    } else {
      result.records.push_back(RemovalOf(*at->value));
    }
  }
  return absl::OkStatus();
}

absl::Status AddNamedDeletions(const EntriesImage& image, const v1::DeleteEntriesRequest& request,
                               EntryDeletions& result) {
  KVORUM_RETURN_IF_ERROR(CheckItemCount("names", request.names_size(), kMaxEntryNamesPerRequest));
  std::set<const StoredEntry*> deleted;
  for (const v1::EntryKey& name : request.names()) {
    KVORUM_RETURN_IF_ERROR(ValidateEntry(name.namespace_(), name.key(), {}));
    const StoredEntry* entry = image.Find(name.key(), name.namespace_());
    if (entry != nullptr && entry->lock_number() != 0) {
      return EntryLocked(name.key());
    }
    if (entry != nullptr && deleted.insert(entry).second) {
      result.records.push_back(RemovalOf(*entry));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckExaminedEntries(int64_t count) {
  if (count <= kMaxExaminedEntries) {
    return absl::OkStatus();
  }
  return MakeError(ErrorReason::POLICY_VIOLATION,
                   fmt::format("the ranges of the request hold more than {} entries; narrow them",
                               kMaxExaminedEntries));
}

// A created or changed entry has a version at or above the read's offset. Without such an entry, a
// deletion lowers the count.
absl::Status CheckRangeUnchanged(const CommandContext& context, const v1::RangeState& seen) {
  KVORUM_RETURN_IF_ERROR(ValidateKeyRange(seen.range()));
  const int64_t offset = seen.position().offset();
  if (!seen.has_position() || offset < 0 || seen.count() < 0) {
    return InvalidRequest("the range has no valid position and count; pass the state of a list");
  }
  KVORUM_RETURN_IF_ERROR(CheckExaminedEntries(seen.count()));
  if (seen.position().generation() != context.generation || offset > context.next_offset.value()) {
    return RangeChanged(seen.range(), "it was read in another history of the cluster");
  }
  const auto& entries = context.image.entries().entries;
  const KeyWindow window(seen.range());
  int64_t count = 0;
  for (auto at = entries.lower_bound(window.start());
       at != entries.end() && window.Contains(at->key) && count <= seen.count(); ++at) {
    bool is_newer = at->value->version() >= offset;
    KVORUM_MUTANT(RangeWriteOverlooked, is_newer = false);
    if (is_newer) {
      return RangeChanged(seen.range(), fmt::format("key {} was written", ShownText(at->key.key)));
    }
    ++count;
  }
  KVORUM_MUTANT(RangeDeletionOverlooked, count = seen.count());
  if (count != seen.count()) {
    return RangeChanged(seen.range(), fmt::format("it does not have {} entries", seen.count()));
  }
  return absl::OkStatus();
}

absl::StatusOr<CommandResult<v1::DeleteEntriesResponse>> Execute(
    const CommandContext& context, const v1::DeleteEntriesRequest& request) {
  if (request.has_range() != request.names().empty()) {
    return InvalidRequest("set either range or names");
  }
  const EntriesImage& image = context.image.entries();
  EntryDeletions result;
  KVORUM_RETURN_IF_ERROR(request.has_range() ? AddRangeDeletions(image, request.range(), result)
                                             : AddNamedDeletions(image, request, result));
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  result.response.set_deleted_count(static_cast<int64_t>(result.records.size()));
  return result;
}

}  // namespace kvorum
