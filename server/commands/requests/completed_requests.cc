#include "server/commands/requests/completed_requests.h"

#include <fmt/format.h>

#include <tuple>
#include <utility>

#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"
#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

// Room for the other fields, and for the other private records.
constexpr size_t kMaxStoredReplyBytes = kMaxPrivateBytes - 4096;

std::string EncodeError(const absl::Status& error) {
  v1::StoredError stored;
  stored.set_reason(ErrorReasonName(GetErrorReason(error)));
  stored.set_message(MessageOf(error).substr(0, kMaxStoredReplyBytes / 2));
  for (const auto& [name, value] : GetErrorFacts(error)) {
    (*stored.mutable_facts())[name] = value;
  }
  // By default, the order of a map's entries depends on memory addresses.
  std::string encoded;
  {
    google::protobuf::io::StringOutputStream stream(&encoded);
    google::protobuf::io::CodedOutputStream output(&stream);
    output.SetSerializationDeterministic(true);
    std::ignore = stored.SerializeToCodedStream(&output);
  }
  return encoded;
}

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
  if (completed.has_value() && completed->body_hash() != identity.body_hash &&
      completed->body_hash() != ~identity.body_hash) {
    return MakeError(ErrorReason::REQUEST_ID_REUSED,
                     fmt::format("request_id {} was used for another request, completed at offset "
                                 "{}; generate a new one for each request",
                                 id, completed->offset()));
  }
  return completed;
}

absl::Status StoredErrorOf(const v1::CompletedRequestRecord& completed,
                           const RequestIdentity& identity) {
  if (completed.body_hash() == identity.body_hash) {
    return absl::OkStatus();
  }
  v1::StoredError stored;
  KVORUM_CHECK(stored.ParseFromString(completed.reply()),
               "the error stored for request {} is malformed", identity.id);
  absl::Status error =
      MakeError(ParseErrorReason(stored.reason()).value_or(ErrorReason::UNKNOWN), stored.message());
  for (const auto& [name, value] : stored.facts()) {
    SetErrorFact(error, name, value);
  }
  return error;
}

absl::StatusOr<v1::MetadataRecord> CompleteRequest(const RequestIdentity& identity,
                                                   absl::StatusOr<std::string> result,
                                                   const OffsetAndEpoch& own, int64_t wall_ms) {
  const uint64_t body_hash = result.ok() ? identity.body_hash : ~identity.body_hash;
  std::string reply = result.ok() ? *std::move(result) : EncodeError(result.status());
  if (reply.size() + identity.principal.size() > kMaxStoredReplyBytes) {
    return MakeError(ErrorReason::POLICY_VIOLATION,
                     fmt::format("the reply of {} bytes is too large to be kept for a retry, at "
                                 "most {} are; split the request or send it without request_id",
                                 reply.size(), kMaxStoredReplyBytes));
  }
  v1::MetadataRecord record;
  v1::CompletedRequestRecord& completed = *record.mutable_completed_request();
  completed.set_request_id(identity.id.ToBytes());
  completed.set_body_hash(body_hash);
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
