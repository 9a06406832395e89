#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Returns the value of the expiry clock at which an entry with this time to live is deleted, or
// INVALID_REQUEST.
absl::StatusOr<int64_t> ExpiryAfter(const google::protobuf::Duration& given,
                                    const StoreImage& store);

// Returns a put of the request's key without its value, which would be expensive to copy.
template <typename Request>
v1::PutEntryRequest TargetOf(const Request& request) {
  v1::PutEntryRequest put;
  put.set_namespace_(request.namespace_());
  put.set_key(request.key());
  if (request.has_expected_version()) {
    put.set_expected_version(request.expected_version());
  }
  return put;
}

// Converts the result of a put to that of a similar command, whose entry expires at `expires_at`.
template <typename Response>
absl::StatusOr<CommandResult<Response>> WithExpiry(
    absl::StatusOr<CommandResult<v1::PutEntryResponse>> put, int64_t expires_at) {
  if (!put.ok()) {
    return put.status();
  }
  CommandResult<Response> result{.records = std::move(put->records)};
  result.records.front().mutable_entry()->set_expires_at(expires_at);
  result.response.set_version(put->response.version());
  if (put->response.has_stats()) {
    *result.response.mutable_stats() = put->response.stats();
  }
  return result;
}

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
