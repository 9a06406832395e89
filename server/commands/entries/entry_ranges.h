#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

inline constexpr int kMaxEntryNamesPerRequest = 1'000;
// Bounds the time for which the ranges of one request hold the node loop.
inline constexpr int64_t kMaxExaminedEntries = 100'000;

// Returns POLICY_VIOLATION if `count` exceeds kMaxExaminedEntries.
absl::Status CheckExaminedEntries(int64_t count);

// Returns INVALID_UPDATE_VERSION unless the range is as the read has seen it.
absl::Status CheckRangeUnchanged(const CommandContext& context, const v1::RangeState& seen);

// Fails with POLICY_VIOLATION if the deletions exceed one commit, and with ENTRY_LOCKED for a lock
// that is named.
absl::StatusOr<CommandResult<v1::DeleteEntriesResponse>> Execute(
    const CommandContext& context, const v1::DeleteEntriesRequest& request);
inline bool MayGrow(const v1::DeleteEntriesRequest& /*request*/, const MetadataImage& /*image*/) {
  return false;
}

}  // namespace kvorum
