#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Counts the topics and partitions that one request adds against the limits of the cluster.
class TopicLimits {
 public:
  explicit TopicLimits(const CommandContext& context);

  // Each counts its addition, or returns LIMIT_EXCEEDED and counts nothing.
  absl::Status AddTopic(size_t partitions);
  absl::Status AddPartitions(size_t partitions);

 private:
  const MetadataLimits& limits_;
  size_t topics_;
  size_t partitions_;
};

}  // namespace kvorum
