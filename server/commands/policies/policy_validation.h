#pragma once

#include "absl/status/statusor.h"
#include "server/metadata/policies/policies_image.h"

namespace kvorum {

// Returns INVALID_REQUEST unless there are at most 100 patterns and each is well-formed.
absl::Status CheckTopicPatterns(const TopicPatterns& patterns);

// Returns `policy` as it is stored. Returns INVALID_REQUEST if it is malformed or too large, or if
// it contradicts itself or one of the `others`.
absl::StatusOr<TopicPolicy> NormalPolicy(TopicPolicy policy, const PoliciesImage& others);

}  // namespace kvorum
