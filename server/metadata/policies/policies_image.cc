#include "server/metadata/policies/policies_image.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/entity_hash.h"
#include "server/metadata/thing_change.h"

namespace kvorum {
namespace {

// Returns false if the policy does not exist.
bool ErasePolicy(std::string_view name, PoliciesImage& image) {
  const TopicPolicy* policy = image.Find(name);
  if (policy == nullptr) {
    return false;
  }
  for (const std::string& pattern : policy->topics()) {
    image.by_prefix.Erase(std::pair(LiteralPrefix(pattern), name));
  }
  image.state_hash -= EntityHash(v1::MetadataRecord::kTopicPolicy, *policy);
  image.totals.Erase(name);
  image.by_name.Erase(name);
  return true;
}

}  // namespace

const TopicPolicy* PoliciesImage::Find(std::string_view name) const {
  const auto* found = by_name.Find(name);
  return found == nullptr ? nullptr : found->get();
}

std::vector<const TopicPolicy*> PoliciesImage::Selecting(std::string_view topic) const {
  std::vector<const TopicPolicy*> found;
  for (size_t length = 0; length <= topic.size(); ++length) {
    const std::string_view prefix = topic.substr(0, length);
    auto at = by_prefix.lower_bound(std::pair(prefix, std::string_view()));
    for (; at != by_prefix.end() && at->key.first == prefix; ++at) {
      if (Selects(*at->value, topic)) {
        found.push_back(at->value);
      }
    }
    if (at == by_prefix.end() || !at->key.first.starts_with(prefix)) {
      break;  // no longer prefix of this topic is in the index
    }
  }
  std::ranges::sort(found, {}, [](const auto* policy) { return std::string_view(policy->name()); });
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

void PoliciesImage::Replay(const TopicPolicy& record, Offset offset, const TopicsImage& topics) {
  KVORUM_CHECK(!record.name().empty(), "offset {}: a policy has no name", offset);
  ErasePolicy(record.name(), *this);
  const auto policy = std::make_shared<const TopicPolicy>(record);
  const std::string_view name = policy->name();
  by_name.Exchange(name, policy);
  for (const std::string& pattern : policy->topics()) {
    by_prefix.Exchange(std::pair(LiteralPrefix(pattern), name), policy.get());
  }
  if (policy->max_total_partitions() > 0) {
    int64_t total = 0;
    VisitSelected(*policy, topics, [&total](const Topic& topic) {
      total += topic.partition_count();
      return true;
    });
    totals.Exchange(name, total);
  }
  state_hash += EntityHash(v1::MetadataRecord::kTopicPolicy, record);
}

void PoliciesImage::Replay(const v1::RemoveTopicPolicyRecord& record, Offset offset) {
  const bool existed = ErasePolicy(record.name(), *this);
  KVORUM_CHECK(existed, "offset {}: no such policy: {}", offset, record.ShortDebugString());
}

void PoliciesImage::CountPartitions(std::string_view topic, int64_t change) {
  if (IsExemptFromPolicies(topic)) {
    return;
  }
  for (const TopicPolicy* policy : Selecting(topic)) {
    const std::string_view name = policy->name();
    if (const int64_t* total = totals.Find(name)) {
      totals.Exchange(name, *total + change);
    }
  }
}

PoliciesImage::Cursor PoliciesImage::Records() const {
  return {by_name, [](const auto& entry, v1::MetadataRecord& record) {
            *record.mutable_topic_policy() = *entry.value;
          }};
}

std::string PoliciesImage::ToText() const {
  std::string text;
  for (const auto& [name, policy] : by_name) {
    const int64_t* total = totals.Find(name);
    text += fmt::format("  policy {} total={}\n", policy->ShortDebugString(),
                        total == nullptr ? -1 : *total);
  }
  return text;
}

EntityId EntityOf(const TopicPolicy& record) {
  return Hash64(record.name(), v1::MetadataRecord::kTopicPolicy);
}
EntityId EntityOf(const v1::RemoveTopicPolicyRecord& record) {
  return Hash64(record.name(), v1::MetadataRecord::kTopicPolicy);
}

v1::ThingChange ChangeOf(const TopicPolicy& record) {
  return MakeChange(v1::THING_KIND_POLICY, v1::ThingChange::EFFECT_SET, record.name());
}
v1::ThingChange ChangeOf(const v1::RemoveTopicPolicyRecord& record) {
  return MakeChange(v1::THING_KIND_POLICY, v1::ThingChange::EFFECT_REMOVED, record.name());
}

}  // namespace kvorum
