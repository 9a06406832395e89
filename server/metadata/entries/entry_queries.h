#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/metadata/command.h"

namespace kvorum {

// INVALID_KEY, UNKNOWN_KEY.
absl::StatusOr<v1::GetEntryResponse> Query(const QueryContext& context,
                                           const v1::GetEntryRequest& request);

// By name, those that have entries. INVALID_REQUEST for a bad page.
absl::StatusOr<v1::ListEntryNamespacesResponse> Query(
    const QueryContext& context, const v1::ListEntryNamespacesRequest& request);

// By key. INVALID_KEY for a bad prefix, INVALID_REQUEST for a bad page.
absl::StatusOr<v1::ListEntriesResponse> Query(const QueryContext& context,
                                              const v1::ListEntriesRequest& request);

}  // namespace kvorum
