#include "server/metadata/requests/completed_requests.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/errors.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

// Room for the other fields, and for the other private records.
constexpr size_t kMaxStoredReplyBytes = kMaxPrivateBytes - 4096;

}  // namespace

absl::StatusOr<std::optional<Uuid>> ParseRequestId(const v1::WriteOptions& options) {
  if (options.request_id().empty()) {
    return std::optional<Uuid>();
  }
  const std::optional<Uuid> id = Uuid::Parse(options.request_id());
  if (!id.has_value() || id->is_zero()) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("options.request_id of {} bytes is not a UUID; generate a random "
                                 "one, like 6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01",
                                 options.request_id().size()));
  }
  return id;
}

absl::StatusOr<std::optional<v1::CompletedRequestRecord>> FindCompleted(
    const RequestsImage& image, const RequestIndex& index, const RequestIdentity& identity) {
  const Uuid& id = identity.id;
  std::optional<v1::CompletedRequestRecord> completed = index.Find(image, id, identity.principal);
  if (completed.has_value() && completed->body_hash() != identity.body_hash) {
    return MakeError(ErrorReason::REQUEST_ID_REUSED,
                     fmt::format("request_id {} was used for another request, completed at offset "
                                 "{}; generate a new one for each request",
                                 id, completed->offset()));
  }
  return completed;
}

absl::StatusOr<v1::MetadataRecord> CompleteRequest(const RequestIdentity& identity,
                                                   std::string reply, const OffsetAndEpoch& own,
                                                   int64_t wall_ms) {
  if (reply.size() + identity.principal.size() > kMaxStoredReplyBytes) {
    return MakeError(ErrorReason::POLICY_VIOLATION,
                     fmt::format("the reply of {} bytes is too large to be kept for a retry, at "
                                 "most {} are; split the request or send it without request_id",
                                 reply.size(), kMaxStoredReplyBytes));
  }
  v1::MetadataRecord record;
  v1::CompletedRequestRecord& completed = *record.mutable_completed_request();
  completed.set_request_id(identity.id.ToBytes());
  completed.set_body_hash(identity.body_hash);
  completed.set_reply(std::move(reply));
  completed.set_offset(own.offset.value());
  completed.set_epoch(own.epoch.value());
  completed.set_completed_ms(wall_ms);
  if (!identity.principal.empty()) {
    completed.set_principal(std::string(identity.principal));
  }
  if (!identity.address.empty()) {
    completed.set_address(std::string(identity.address));
  }
  return record;
}

}  // namespace kvorum
