#include "server/commands/policies/policy_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/commands/common/access_policy.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum {
namespace {

bool BoundsDefault(const TopicPolicy& policy, std::string_view broker_key) {
  return std::any_of(policy.configs().begin(), policy.configs().end(), [&](const auto& rule) {
    const ConfigKeyInfo* key = FindConfigKey(v1::CONFIG_RESOURCE_TYPE_TOPIC, rule.name());
    return key != nullptr && key->broker_key == broker_key;
  });
}

// The type is unspecified if `record` changes no config.
ConfigKey ChangedConfig(const v1::MetadataRecord& record) {
  const auto key_of = [](const auto& config) {
    return ConfigKey{config.resource_type(), config.resource_name(), config.name()};
  };
  return record.has_config() ? key_of(record.config()) : key_of(record.remove_config());
}

}  // namespace

absl::Status PolicyCheck::Create(const Topic& topic, const std::vector<BrokerList>& partitions,
                                 const std::vector<v1::MetadataRecord>& configs) {
  ConfigOverlay changed(&configs_);
  changed.Apply(configs);
  const size_t replicas = partitions.front().size();
  return Change(nullptr,
                {topic, changed, static_cast<int32_t>(partitions.size()), replicas, replicas});
}

absl::Status PolicyCheck::AddPartitions(const Topic& topic, const std::vector<BrokerList>& added) {
  const size_t current = TargetReplicaCount(topic.partitions.begin()->partition);
  const TopicFacts before{topic, configs_, topic.partition_count(), current, current};
  return Change(&before, {topic, configs_, before.partitions + static_cast<int32_t>(added.size()),
                          added.front().size(), added.front().size()});
}

absl::Status PolicyCheck::Reassign(const Topic& topic, const Partition& partition,
                                   size_t replicas) {
  const size_t current = TargetReplicaCount(partition);
  const TopicFacts before{topic, configs_, topic.partition_count(), current, current};
  return replicas == current
             ? absl::OkStatus()
             : Change(&before, {topic, configs_, before.partitions, replicas, replicas});
}

absl::Status PolicyCheck::ChangeConfigs(const std::vector<v1::MetadataRecord>& records) {
  if (policies_.by_name.empty()) {
    return absl::OkStatus();
  }
  ConfigOverlay changed(&configs_);
  changed.Apply(records);
  absl::Status verdict;
  for (const v1::MetadataRecord& record : records) {
    const ConfigKey key = ChangedConfig(record);
    if (key.type == v1::CONFIG_RESOURCE_TYPE_TOPIC) {
      const TopicFacts before{*context_.image.topics().Find(key.resource), configs_};
      verdict = Change(&before, {before.topic, changed});
      break;  // this has covered all configs of the topic
    }
    if (key.type == v1::CONFIG_RESOURCE_TYPE_BROKER) {
      verdict.Update(ChangeDefault(key.name, changed));
    }
  }
  if (verdict.ok()) {
    configs_.Apply(records);
  }
  return Finish(std::move(verdict), 0);
}

absl::Status PolicyCheck::ChangeDefault(std::string_view broker_key, const ConfigOverlay& changed) {
  absl::Status verdict;
  for (const auto& entry : policies_.by_name) {
    const TopicPolicy& policy = *entry.value;
    if (!verdict.ok() || !BoundsDefault(policy, broker_key)) {
      continue;
    }
    VisitSelected(policy, context_.image.topics(), [&](const Topic& topic) {
      const TopicFacts before{topic, configs_};
      const std::string violation = Compare(policy, &before, {topic, changed});
      if (!violation.empty()) {
        const bool is_visible = MayDescribe(context_, v1::ACL_RESOURCE_TYPE_TOPIC, *topic.name);
        verdict = Enforce(policy, is_visible ? &topic : nullptr, violation);
      }
      return violation.empty();
    });
  }
  return verdict;
}

absl::Status PolicyCheck::Delete(const Topic& topic) {
  absl::Status verdict;
  for (const TopicPolicy* policy : policies_.Selecting(*topic.name)) {
    if (policy->protect()) {
      verdict.Update(Enforce(*policy, &topic, "it is protected from deletion"));
    }
  }
  return Finish(std::move(verdict), topic.partition_count());
}

absl::Status PolicyCheck::Change(const TopicFacts* before, const TopicFacts& after) {
  const std::vector<const TopicPolicy*> policies = policies_.Selecting(*after.topic.name);
  absl::Status verdict;
  for (const TopicPolicy* policy : policies) {
    if (const std::string violation = Compare(*policy, before, after); !violation.empty()) {
      verdict.Update(Enforce(*policy, &after.topic, violation));
    }
  }
  if (before == nullptr && !verdict.ok() && context_.account != nullptr) {
    context_.account->refused_creations.push_back(MessageOf(verdict));
  }
  const int32_t growth = after.partitions - (before == nullptr ? 0 : before->partitions);
  verdict = Finish(std::move(verdict), growth);
  for (const TopicPolicy* policy : policies) {
    if (verdict.ok() && policy->max_total_partitions() > 0 &&
        !IsExemptFromPolicies(*after.topic.name)) {
      added_partitions_[policy->name()] += growth;
    }
  }
  return verdict;
}

std::string PolicyCheck::Compare(const TopicPolicy& policy, const TopicFacts* before,
                                 const TopicFacts& after) {
  const int64_t* stored = policies_.totals.Find(std::string_view(policy.name()));
  const int64_t total = stored == nullptr ? 0 : *stored + added_partitions_[policy.name()];
  const int32_t growth = after.partitions - (before == nullptr ? 0 : before->partitions);
  const std::vector<Violation> resulting = FindViolations(policy, after, total + growth);
  const std::vector<Violation> existing = before == nullptr || resulting.empty()
                                              ? std::vector<Violation>()
                                              : FindViolations(policy, *before, total);
  for (const Violation& violation : resulting) {
    if (std::ranges::none_of(existing, [&violation](const Violation& old) {
          return old.rule == violation.rule && old.excess >= violation.excess;
        })) {
      return violation.message;
    }
  }
  return "";
}

absl::Status PolicyCheck::Enforce(const TopicPolicy& policy, const Topic* topic,
                                  std::string_view violation) {
  if (policy.warn() && !warning_.empty()) {
    return absl::OkStatus();
  }
  std::string message = fmt::format("the change to {} violates policy '{}': {}",
                                    topic == nullptr ? "a topic" : "topic '" + *topic->name + "'",
                                    policy.name(), violation);
  if (!policy.warn()) {
    return MakeError(ErrorReason::POLICY_VIOLATION, message);
  }
  warning_ = std::move(message);
  return absl::OkStatus();
}

absl::Status PolicyCheck::Finish(absl::Status verdict, int32_t mutations) {
  CommandAccount* account = context_.account;
  if (account != nullptr && verdict.ok() && mutations > 0 && account->charge_mutations != nullptr) {
    verdict = account->charge_mutations(mutations);
  }
  if (account != nullptr && verdict.ok() && !warning_.empty()) {
    account->policy_warnings.push_back(std::move(warning_));
  }
  warning_.clear();
  return verdict;
}

}  // namespace kvorum
