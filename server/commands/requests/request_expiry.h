#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/metadata/requests/requests_image.h"

namespace kvorum {

// The limits of the table of completed requests.
struct RequestRetention {
  size_t max_count = 100'000;
  int64_t max_age_ms = 15 * 60 * 1000;  // at least, by the clock of the leader that expires them
  size_t max_bytes = size_t{64} << 20;
};

// One record removes at most this many requests, so that it is applied quickly. A write with a
// large reply may remove proportionally more.
inline constexpr size_t kMaxExpiredPerRecord = 512;

struct ExpiryOptions {
  const v1::CompletedRequestRecord* added = nullptr;  // will follow in the same batch
  Offset aged_below{0};                               // the requests below it are too old
};

// Returns the record that removes the requests that are too old or exceed the limits, or nullopt if
// there are none. A full table evicts the oldest requests of its largest holders.
std::optional<v1::MetadataRecord> ExpireRequests(const RequestsImage& image,
                                                 const RequestRetention& retention,
                                                 const ExpiryOptions& options);

// A retry whose id is not in the table.
struct UnknownRetry {
  RequestHolderId holder = kUnknownHolder;
  int64_t age_ms = 0;   // WriteOptions.first_attempt_age_ms
  int64_t wall_ms = 0;  // the leader's wall clock
};

// Returns true if an earlier attempt may have been completed and then removed from the table.
// Evictions are compared by the wall clocks of the leaders, because they can predate this leader.
bool MayBeForgotten(const RequestsImage& image, const RequestRetention& retention,
                    const UnknownRetry& retry);

}  // namespace kvorum
