#include "server/metadata/policies/policies_image.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

// Returns the longest text without wildcards, or the first of several.
std::string_view LongestLiteral(std::string_view pattern) {
  std::string_view longest;
  for (size_t start = 0; start < pattern.size();) {
    const std::string_view literal = LiteralPrefix(pattern.substr(start));
    if (literal.size() > longest.size()) {
      longest = literal;
    }
    start += literal.size() + 1;
  }
  return longest;
}

// Adds the policies of all entries whose text is a prefix of `text`.
void CollectCandidates(const PoliciesImage::Index& index, std::string_view text,
                       std::vector<const TopicPolicy*>& found) {
  for (size_t length = 0;;) {
    auto at = index.lower_bound(std::pair(text.substr(0, length), std::string_view()));
    for (; at != index.end() && text.starts_with(at->key.first); ++at) {
      found.push_back(at->value);
    }
    if (at == index.end() || at->key.first > text) {
      return;
    }
    // The remaining prefixes are longer than the part that this entry shares with `text`.
    const auto difference = std::ranges::mismatch(text, at->key.first).in1;
    length = static_cast<size_t>(difference - text.begin()) + 1;
  }
}

// Returns false if the policy does not exist.
bool ErasePolicy(std::string_view name, PoliciesImage& image) {
  image.counted_topic.clear();
  const TopicPolicy* policy = image.Find(name);
  if (policy == nullptr) {
    return false;
  }
  for (const std::string& pattern : policy->topics()) {
    const std::string_view literal = LongestLiteral(pattern);
    (pattern.starts_with(literal) ? image.by_prefix : image.by_infix)
        .Erase(std::pair(literal, name));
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
  CollectCandidates(by_prefix, topic, found);
  for (size_t start = 0; start < topic.size(); ++start) {
    if (infix_starts[static_cast<unsigned char>(topic[start])]) {
      CollectCandidates(by_infix, topic.substr(start), found);
    }
  }
  std::erase_if(found, [topic](const TopicPolicy* policy) { return !Selects(*policy, topic); });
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
    const std::string_view literal = LongestLiteral(pattern);
    if (pattern.starts_with(literal)) {
      by_prefix.Exchange(std::pair(literal, name), policy.get());
    } else {
      by_infix.Exchange(std::pair(literal, name), policy.get());
      infix_starts.set(static_cast<unsigned char>(literal.front()));
    }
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
  if (topic != counted_topic) {
    counted_topic = topic;
    counted_policies.clear();
    for (const TopicPolicy* policy : Selecting(topic)) {
      if (policy->max_total_partitions() > 0) {
        counted_policies.emplace_back(policy->name());
      }
    }
  }
  for (const std::string_view name : counted_policies) {
    if (int64_t* total = totals.FindMutable(name)) {
      *total += change;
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
