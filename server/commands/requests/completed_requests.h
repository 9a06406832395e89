#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/common.pb.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/crc32c.h"
#include "server/base/ids.h"
#include "server/base/uuid.h"
#include "server/commands/requests/request_index.h"
#include "server/metadata/requests/requests_image.h"

namespace kvorum {

// Identifies one request. Attempts with equal identities are the same request. Borrows its texts.
struct RequestIdentity {
  Uuid id;
  uint64_t body_hash = 0;
  std::string_view principal = {};  // empty if it is unknown
  std::string_view address = {};    // set only if the caller is not authenticated
};

// The id of a mutation that wants to be carried out once, however often it is sent; nullopt: it has
// none. INVALID_REQUEST unless it is a UUID in its text form.
absl::StatusOr<std::optional<Uuid>> ParseRequestId(const v1::WriteOptions& options);

// What a retry must have in common with the first attempt: the kind of request and everything in it
// but its id, its age and what it waits for.
template <typename Request>
uint64_t BodyHash(Request request) {
  v1::WriteOptions& options = *request.mutable_options();
  options.clear_request_id();
  options.clear_first_attempt_age_ms();
  options.clear_return_timeline();
  options.clear_wait();
  options.clear_wait_timeout();
  options.clear_wait_count();
  options.clear_wait_broker_ids();
  const std::string_view name = request.GetDescriptor()->full_name();
  return Hash64(request.SerializeAsString(), Hash64(name, 0));
}

// Returns the completed request with this identity, or nullopt if there is none. Returns
// REQUEST_ID_REUSED if the principal used the id for a different request.
absl::StatusOr<std::optional<v1::CompletedRequestRecord>> FindCompleted(
    const RequestsImage& image, const RequestIndex& index, const RequestIdentity& identity);

// Returns the error that `completed` holds for this request, or OK if it holds a response.
absl::Status StoredErrorOf(const v1::CompletedRequestRecord& completed,
                           const RequestIdentity& identity);

// What remembers the request, for its own batch behind all other records. `own` is its own offset
// and epoch. POLICY_VIOLATION if the reply is too large to be kept: then nothing may be appended.
absl::StatusOr<v1::MetadataRecord> CompleteRequest(const RequestIdentity& identity,
                                                   absl::StatusOr<std::string> result,
                                                   const OffsetAndEpoch& own, int64_t wall_ms);

}  // namespace kvorum
