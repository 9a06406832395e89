#include "server/commands/partitions/rule_changes.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "server/commands/partitions/partition_change.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum {
namespace {

bool CanChangePartitionRules(const v1::MetadataRecord& record) {
  return record.has_feature_level() || record.config().name() == kMinInsyncReplicas ||
         record.remove_config().name() == kMinInsyncReplicas;
}

// Returns true if `change` clears the eligible replicas or completes a reassignment. Otherwise it
// only moves the leader off a drained broker, which the new rules do not require.
bool FollowsFromRules(const Partition& current, const v1::PartitionChangeRecord& change) {
  const bool is_reassigning =
      !change.adding_replicas().empty() || !change.removing_replicas().empty();
  return current.elr.empty() != change.eligible_leader_replicas().empty() ||
         current.is_reassigning() != is_reassigning;
}

void UpdatePartitionsOf(const Topic& topic, const ActiveBrokers& active,
                        std::vector<v1::MetadataRecord>& changes) {
  for (const auto& [index, current] : topic.partitions) {
    if (current.elr.empty() && !current.is_reassigning()) {
      continue;
    }
    auto change =
        ChangePartition({{topic.id, index}, current, topic}, PartitionTarget(current), active);
    if (change.has_value() && FollowsFromRules(current, change->partition_change())) {
      changes.push_back(*std::move(change));
    }
  }
}

}  // namespace

std::vector<v1::MetadataRecord> PartitionUpdates(const MetadataImage& before,
                                                 const MetadataImage& after, bool has_new_rules) {
  const ActiveBrokers active{.image = after};
  const TopicsImage& topics = before.topics();
  std::vector<v1::MetadataRecord> changes;
  // Only these topics can have eligible replicas.
  const auto& at_minimum = topics.With(PartitionTrait::kAtMinIsr);
  for (const auto& [id, nothing] : at_minimum) {
    const Topic& topic = *after.topics().Find(id);
    if (has_new_rules || topic.min_insync_replicas != topics.Find(id)->min_insync_replicas) {
      UpdatePartitionsOf(topic, active, changes);
    }
  }
  for (const auto& [id, nothing] : topics.With(PartitionTrait::kReassigning)) {
    if (has_new_rules && !at_minimum.Contains(id)) {
      UpdatePartitionsOf(*after.topics().Find(id), active, changes);
    }
  }
  return changes;
}

bool PrependPartitionUpdates(const MetadataImage& image, std::vector<v1::MetadataRecord>& records) {
  if (std::none_of(records.begin(), records.end(), CanChangePartitionRules)) {
    return false;
  }
  MetadataDelta delta(image);
  for (const v1::MetadataRecord& record : records) {
    delta.Replay(record, image.provenance().end_offset);
  }
  const std::shared_ptr<const MetadataImage> after = delta.Apply(image.provenance());
  std::vector<v1::MetadataRecord> changes =
      PartitionUpdates(image, *after, ElectionRules::Of(*after) != ElectionRules::Of(image));
  records.insert(records.begin(), std::make_move_iterator(changes.begin()),
                 std::make_move_iterator(changes.end()));
  return !changes.empty();
}

}  // namespace kvorum
