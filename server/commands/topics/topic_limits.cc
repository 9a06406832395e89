#include "server/commands/topics/topic_limits.h"

#include <fmt/format.h>

#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum {

TopicLimits::TopicLimits(const CommandContext& context)
    : limits_(context.limits),
      topics_(context.image.topics().by_id.size()),
      partitions_(context.image.topics().partition_count) {}

absl::Status TopicLimits::AddTopic(size_t partitions) {
  if (topics_ >= limits_.max_topics) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED,
                     fmt::format("the cluster has reached its limit of {} topics; delete topics or "
                                 "raise the controllers' setting max-topics",
                                 limits_.max_topics));
  }
  KVORUM_RETURN_IF_ERROR(AddPartitions(partitions));
  ++topics_;
  return absl::OkStatus();
}

absl::Status TopicLimits::AddPartitions(size_t partitions) {
  if (partitions_ + partitions > limits_.max_partitions) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format("{} more partitions would exceed the cluster's limit of {}; delete "
                    "topics or raise the controllers' setting max-partitions",
                    partitions, limits_.max_partitions));
  }
  partitions_ += partitions;
  return absl::OkStatus();
}

}  // namespace kvorum
