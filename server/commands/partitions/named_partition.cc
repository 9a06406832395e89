#include "server/commands/partitions/named_partition.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "server/base/status_macros.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {

absl::Status RefusePartition(ErrorReason reason, const NamedPartition& named,
                             std::string_view why) {
  return MakeError(reason, fmt::format("partition {} of topic '{}': {}", named.key.index,
                                       *named.topic.name, why));
}

absl::StatusOr<NamedPartition> FindPartition(const TopicsImage& topics, const v1::TopicRef& ref,
                                             int32_t index) {
  KVORUM_ASSIGN_OR_RETURN(const Topic* topic, ResolveTopic(topics, ref));
  const PartitionKey key{topic->id, index};
  std::optional<Partition> partition = topic->partitions.Find(index);
  if (!partition.has_value()) {
    return MakeError(
        ErrorReason::UNKNOWN_TOPIC_OR_PARTITION,
        fmt::format(
            "partition {} does not exist: the topic '{}' has {} partitions only; name 0 to {}",
            index, *topic->name, topic->partition_count(), topic->partition_count() - 1));
  }
  return NamedPartition{key, *std::move(partition), *topic};
}

}  // namespace kvorum
