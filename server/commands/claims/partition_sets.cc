#include "server/commands/claims/partition_sets.h"

namespace kvorum {

std::vector<PartitionKey> ResolvePartitions(
    const MetadataImage& image, const google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets) {
  std::vector<PartitionKey> partitions;
  for (const v1::PartitionSet& set : sets) {
    const Topic* topic = image.topics().Find(set.topic());
    if (topic == nullptr || !topic->is_exclusive ||
        set.partition_count() != topic->partition_count()) {
      continue;
    }
    for (const int32_t index : set.partition_indexes()) {
      if (index >= 0 && index < topic->partition_count()) {
        partitions.push_back({topic->id, index});
      }
    }
  }
  return partitions;
}

void AddToPartitionSets(const Topic& topic, int32_t index,
                        google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets) {
  if (sets.empty() || sets.rbegin()->topic() != *topic.name) {
    sets.Add()->set_topic(*topic.name);
    sets.rbegin()->set_partition_count(topic.partition_count());
  }
  sets.rbegin()->add_partition_indexes(index);
}

}  // namespace kvorum
