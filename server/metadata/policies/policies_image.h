#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/persistent_map.h"
#include "server/metadata/domain.h"
#include "server/metadata/policies/topic_patterns.h"

namespace kvorum {

// The topic policies, which are private to controllers.
struct PoliciesImage {
  // The keys of all maps view the texts of these records.
  PersistentMap<std::string_view, std::shared_ptr<const TopicPolicy>> by_name;
  // Has an entry for the literal prefix of each pattern, with the name of its policy.
  PersistentMap<std::pair<std::string_view, std::string_view>, const TopicPolicy*> by_prefix;
  // The partitions of the selected topics, for each policy that limits their total. They are
  // derived from the topics, and are not in the state hash.
  PersistentMap<std::string_view, int64_t> totals;
  uint64_t state_hash = 0;

  // Returns null if the policy does not exist.
  const TopicPolicy* Find(std::string_view name) const;
  // Returns the policies that select `topic`, by name.
  std::vector<const TopicPolicy*> Selecting(std::string_view topic) const;

  void Replay(const TopicPolicy& record, Offset offset, const TopicsImage& topics);
  void Replay(const v1::RemoveTopicPolicyRecord& record, Offset offset);
  // Updates the totals. `change` is negative if the topic is deleted.
  void CountPartitions(std::string_view topic, int64_t change);

  using Cursor = MapCursor<decltype(by_name)>;
  Cursor Records() const;
  std::string ToText() const;
};

EntityId EntityOf(const TopicPolicy& record);
EntityId EntityOf(const v1::RemoveTopicPolicyRecord& record);

v1::ThingChange ChangeOf(const TopicPolicy& record);
v1::ThingChange ChangeOf(const v1::RemoveTopicPolicyRecord& record);

}  // namespace kvorum
