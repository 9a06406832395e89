#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/persistent_map.h"
#include "server/metadata/common/domain.h"
#include "server/metadata/policies/topic_patterns.h"

namespace kvorum {

// The topic policies, which are private to controllers.
struct PoliciesImage {
  // The keys of all maps view the texts of these records.
  PersistentMap<std::string_view, std::shared_ptr<const TopicPolicy>> by_name;
  // Each pattern is indexed by its longest text without wildcards and the name of its policy. It is
  // in `by_prefix` if it starts with that text, and otherwise in `by_infix`.
  using Index = PersistentMap<std::pair<std::string_view, std::string_view>, const TopicPolicy*>;
  Index by_prefix;
  Index by_infix;
  std::bitset<256> infix_starts;  // the first characters of all texts that were ever in `by_infix`
  // The partitions of the selected topics, for each policy that limits their total. They are
  // derived from the topics, and are not in the state hash.
  PersistentMap<std::string_view, int64_t> totals;
  // Caches the keys of `totals` for the topic that was counted last, because each partition of a
  // topic has its own record. Any change to a policy clears `counted_topic`.
  std::string counted_topic;
  std::vector<std::string_view> counted_policies;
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
