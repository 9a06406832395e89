#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/metadata/command.h"

namespace kvorum {

// Plans a put with a time to live. It has the errors of a put, and INVALID_REQUEST for a bad time.
absl::StatusOr<CommandResult<v1::PutExpiringEntryResponse>> Execute(
    const CommandContext& context, const v1::PutExpiringEntryRequest& request);

// Returns the whole seconds for which `entry` lasts at least. REQUIRES: it has a time to live.
int64_t RemainingSeconds(const StoredEntry& entry, const StoreImage& store);

// Returns true if entries have a time to live, and the cluster does not wait to be resumed.
bool IsExpiryClockRunning(const MetadataImage& image);
// Returns the record that advances the clock by one second.
v1::MetadataRecord AdvanceExpiryClock(const StoreImage& store, int64_t seconds = 1);

bool HasDueEntries(const MetadataImage& image);
// Returns the records that delete at most `max_count` due entries, in the order of their deadlines.
std::vector<v1::MetadataRecord> RemoveDueEntries(const MetadataImage& image, size_t max_count);

}  // namespace kvorum
