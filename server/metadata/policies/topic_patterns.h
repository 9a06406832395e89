#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "kvorum/v1/record.pb.h"
#include "server/metadata/topics/topics_image.h"

namespace kvorum {

using TopicPolicy = v1::TopicPolicyRecord;
using TopicPatterns = google::protobuf::RepeatedPtrField<std::string>;

bool MatchesAny(const TopicPatterns& patterns, std::string_view name);

// Returns the text before the first wildcard.
inline std::string_view LiteralPrefix(std::string_view pattern) {
  return pattern.substr(0, pattern.find_first_of("*?"));
}

inline bool Selects(const TopicPolicy& policy, std::string_view topic) {
  return MatchesAny(policy.topics(), topic) && !MatchesAny(policy.except_topics(), topic);
}

// Returns true for the topics that Kafka manages. A policy can only protect them from deletion.
bool IsExemptFromPolicies(std::string_view topic);

// Calls `visit` once for each selected topic that is not exempt, until it returns false.
void VisitSelected(const TopicPolicy& policy, const TopicsImage& topics,
                   absl::FunctionRef<bool(const Topic&)> visit);

// Counts the topics to which a rule of `policy` applies.
int32_t CountSelected(const TopicPolicy& policy, const TopicsImage& topics);

}  // namespace kvorum
