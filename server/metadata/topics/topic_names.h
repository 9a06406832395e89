#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/topic.pb.h"
#include "server/metadata/topics/topics_image.h"

namespace kvorum {

inline constexpr size_t kMaxTopicNameBytes = 249;  // leaves room in file names, as Kafka's does

// INVALID_TOPIC_EXCEPTION unless `name` is 1 to 249 of [A-Za-z0-9._-] and neither "." nor "..".
absl::Status ValidateTopicName(std::string_view name);

// `name` in quotes if it is valid, else its size: for messages, where nothing unchecked belongs.
std::string ShownTopicName(std::string_view name);

// Parses a topic id in a request. It is a UUID, or its bytes in either base64 alphabet, which is
// how a stream's JSON and Kafka's tools show it. Returns nullopt for any other text.
std::optional<Uuid> ParseTopicId(std::string_view text);

// What is said of the id of no topic, and of one that the caller may not know.
absl::Status UnknownTopicId(const Uuid& id);

// The topic. UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, or INVALID_REQUEST if `ref` names none.
absl::StatusOr<const Topic*> ResolveTopic(const TopicsImage& topics, const v1::TopicRef& ref);

}  // namespace kvorum
