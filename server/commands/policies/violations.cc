#include "server/commands/policies/violations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "absl/strings/numbers.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum {
namespace {

using Bound = std::optional<double>;

Bound CountBound(int32_t count) { return count > 0 ? Bound(count) : std::nullopt; }

void CheckRange(std::string_view what, double value, Bound min, Bound max,
                std::vector<Violation>& found) {
  const bool is_low = min.has_value() && value < *min;
  const Bound broken = is_low ? min : max;
  if (broken.has_value() && (is_low || value > *broken)) {
    const std::string_view kind = is_low ? "minimum" : "maximum";
    found.push_back(
        {fmt::format("{} {}", kind, what), std::abs(value - *broken),
         fmt::format("{} is {}, and the {} is {}", what,
                     std::isinf(value) ? "unlimited" : fmt::format("{}", value), kind, *broken)});
  }
}

void CheckConfigValue(const TopicPolicy::ConfigRule& rule, const ConfigKeyInfo& key,
                      const std::string& value, std::vector<Violation>& found) {
  const auto& allowed = rule.allowed_values();
  if (allowed.empty()) {
    double number = 0;
    if (!absl::SimpleAtod(value, &number) ||
        (number < 0 && key.name.find("retention.") != std::string_view::npos)) {
      number = std::numeric_limits<double>::infinity();
    }
    return CheckRange(key.name, number, rule.has_min() ? Bound(rule.min()) : std::nullopt,
                      rule.has_max() ? Bound(rule.max()) : std::nullopt, found);
  }
  std::vector<std::string_view> items = SplitConfigList(value);
  if (items.empty()) {
    items = {value};
  }
  for (const std::string_view item : items) {
    if (std::find(allowed.begin(), allowed.end(), item) == allowed.end()) {
      found.push_back({fmt::format("{}={}", key.name, item), 0,
                       fmt::format("{} is '{}', and the allowed values are {}", key.name, item,
                                   fmt::join(allowed, ", "))});
    }
  }
}

void CheckConfigRule(const TopicPolicy::ConfigRule& rule, const TopicFacts& facts,
                     std::vector<Violation>& found) {
  const ConfigKeyInfo* key = FindConfigKey(v1::CONFIG_RESOURCE_TYPE_TOPIC, rule.name());
  if (key == nullptr) {
    return;  // a newer release stored this rule
  }
  if (const std::string* own =
          facts.configs.Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *facts.topic.name, key->name})) {
    return CheckConfigValue(rule, *key, *own, found);
  }
  for (const std::string* value : facts.configs.DefaultsOf(key->broker_key)) {
    if (value != nullptr) {
      CheckConfigValue(rule, *key, *value, found);
    } else {
      found.push_back(
          {rule.name(), 0,
           fmt::format("{} must be set on the topic{}{}", key->name,
                       key->broker_key.empty() ? "" : ", or cluster-wide as ", key->broker_key)});
    }
  }
}

}  // namespace

void ConfigOverlay::Apply(const std::vector<v1::MetadataRecord>& records) {
  const auto change = [this](const auto& config, std::optional<std::string> value) {
    changes_[{config.resource_type(), config.resource_name(), config.name()}] = std::move(value);
    if (config.resource_type() == v1::CONFIG_RESOURCE_TYPE_BROKER) {
      defaults_.clear();
      changes_defaults_ = true;
    }
  };
  for (const v1::MetadataRecord& record : records) {
    if (record.has_config()) {
      change(record.config(), record.config().value());
    } else if (record.has_remove_config()) {
      change(record.remove_config(), std::nullopt);
    }
  }
}

const std::string* ConfigOverlay::Find(const ConfigKey& key) const {
  for (const ConfigOverlay* layer = this; layer != nullptr; layer = layer->below_) {
    const auto change = layer->changes_.find(std::tuple(key.type, key.resource, key.name));
    if (change != layer->changes_.end()) {
      const std::optional<std::string>& value = change->second;
      return value.has_value() ? &*value : nullptr;
    }
  }
  return image_.configs().Find(key);
}

const std::vector<const std::string*>& ConfigOverlay::DefaultsOf(
    std::string_view broker_key) const {
  auto& values = (changes_defaults_ || below_ == nullptr ? this : below_)->defaults_[broker_key];
  if (values.empty()) {
    values.push_back(Find({v1::CONFIG_RESOURCE_TYPE_BROKER, {}, broker_key}));
    for (const auto& [id, broker] : image_.brokers().brokers) {
      if (const std::string* value =
              Find({v1::CONFIG_RESOURCE_TYPE_BROKER, std::to_string(id.value()), broker_key})) {
        values.push_back(value);
      }
    }
  }
  return values;
}

std::vector<Violation> FindViolations(const TopicPolicy& policy, const TopicFacts& facts,
                                      int64_t total) {
  std::vector<Violation> found;
  if (IsExemptFromPolicies(*facts.topic.name)) {
    return found;
  }
  if (!policy.allowed_names().empty() && !MatchesAny(policy.allowed_names(), *facts.topic.name)) {
    found.push_back(
        {"name", 0,
         fmt::format("the name must match {}", fmt::join(policy.allowed_names(), " or "))});
  }
  CheckRange("the replication factor", static_cast<double>(facts.fewest_replicas),
             CountBound(policy.min_replicas()), std::nullopt, found);
  CheckRange("the replication factor", static_cast<double>(facts.most_replicas), std::nullopt,
             CountBound(policy.max_replicas()), found);
  CheckRange("the partition count", facts.partitions, CountBound(policy.min_partitions()),
             CountBound(policy.max_partitions()), found);
  CheckRange("the partition count of all selected topics", static_cast<double>(total), std::nullopt,
             CountBound(policy.max_total_partitions()), found);
  for (const TopicPolicy::ConfigRule& rule : policy.configs()) {
    CheckConfigRule(rule, facts, found);
  }
  return found;
}

}  // namespace kvorum
