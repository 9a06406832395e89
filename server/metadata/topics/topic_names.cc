#include "server/metadata/topics/topic_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "absl/strings/escaping.h"
#include "server/base/errors.h"

namespace kvorum {

absl::Status ValidateTopicName(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (name.empty() || name.size() > kMaxTopicNameBytes) {
    return MakeError(
        ErrorReason::INVALID_TOPIC_EXCEPTION,
        fmt::format("topic name of {} characters; use 1 to {}", name.size(), kMaxTopicNameBytes));
  }
  if (!std::all_of(name.begin(), name.end(), is_allowed)) {
    return MakeError(ErrorReason::INVALID_TOPIC_EXCEPTION,
                     fmt::format("topic name of {} bytes has a character outside a-z, A-Z, 0-9, "
                                 "'.', '_' and '-'; use those only",
                                 name.size()));
  }
  if (name == "." || name == "..") {
    return MakeError(ErrorReason::INVALID_TOPIC_EXCEPTION,
                     fmt::format("topic name '{}' is reserved; use another", name));
  }
  return absl::OkStatus();
}

std::string ShownTopicName(std::string_view name) {
  return ValidateTopicName(name).ok() ? fmt::format("'{}'", name)
                                      : fmt::format("({} bytes, not a valid name)", name.size());
}

std::optional<Uuid> ParseTopicId(std::string_view text) {
  if (const std::optional<Uuid> id = Uuid::Parse(text)) {
    return id;
  }
  const absl::string_view encoded(text.data(), text.size());
  std::string bytes;
  return absl::Base64Unescape(encoded, &bytes) || absl::WebSafeBase64Unescape(encoded, &bytes)
             ? Uuid::FromBytes(bytes)
             : std::nullopt;
}

absl::Status UnknownTopicId(const Uuid& id) {
  return MakeError(ErrorReason::UNKNOWN_TOPIC_ID,
                   fmt::format("no topic has the id {}; it may have been deleted", id));
}

absl::StatusOr<const Topic*> ResolveTopic(const TopicsImage& topics, const v1::TopicRef& ref) {
  switch (ref.ref_case()) {
    case v1::TopicRef::kName: {
      const Topic* topic = topics.Find(ref.name());
      if (topic == nullptr) {
        return MakeError(
            ErrorReason::UNKNOWN_TOPIC_OR_PARTITION,
            fmt::format("topic {} does not exist; create it first", ShownTopicName(ref.name())));
      }
      return topic;
    }
    case v1::TopicRef::kTopicId: {
      const std::optional<Uuid> id = ParseTopicId(ref.topic_id());
      if (!id.has_value()) {
        return MakeError(
            ErrorReason::INVALID_REQUEST,
            fmt::format("topic_id of {} characters is malformed; use a UUID, or its 16 bytes in "
                        "base64",
                        ref.topic_id().size()));
      }
      const Topic* topic = topics.Find(*id);
      if (topic == nullptr) {
        return UnknownTopicId(*id);
      }
      return topic;
    }
    case v1::TopicRef::REF_NOT_SET:
      break;
  }
  return MakeError(ErrorReason::INVALID_REQUEST, "no topic is named; set its name or topic_id");
}

}  // namespace kvorum
