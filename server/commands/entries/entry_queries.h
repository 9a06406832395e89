#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Fails with INVALID_KEY or UNKNOWN_KEY.
absl::StatusOr<v1::GetEntryResponse> Query(const QueryContext& context,
                                           const v1::GetEntryRequest& request);

// Fails only for a wrong number of names. Each name has its own status.
absl::StatusOr<v1::GetEntriesResponse> Query(const QueryContext& context,
                                             const v1::GetEntriesRequest& request);

// Fails with INVALID_KEY for a bad range, and with INVALID_REQUEST for a bad page or limit. The
// caller adds the position to the response's `state`.
absl::StatusOr<v1::ListEntriesResponse> Query(const QueryContext& context,
                                              const v1::ListEntriesRequest& request);

// Returns the operation that the caller needs on each entry that the list shows or counts.
v1::AclOperation OperationOfList(const v1::ListEntriesRequest& request);

}  // namespace kvorum
