#include "server/commands/policies/policy_validation.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {
namespace {

using ConfigRule = TopicPolicy::ConfigRule;

constexpr size_t kMaxPolicyBytes = size_t{16} << 10;
constexpr int kMaxPolicyListItems = 100;

absl::Status CheckPolicyText(std::string_view what, std::string_view text,
                             std::string_view punctuation) {
  const auto is_allowed = [punctuation](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           punctuation.find(c) != std::string_view::npos;
  };
  if (!text.empty() && text.size() <= kMaxTopicNameBytes && std::ranges::all_of(text, is_allowed)) {
    return absl::OkStatus();
  }
  return InvalidRequest(
      fmt::format("the {} {} is invalid; use 1 to {} letters, digits and characters of \"{}\"",
                  what, ShownText(text), kMaxTopicNameBytes, punctuation));
}

absl::Status NormalizeConfigRule(ConfigRule& rule) {
  const ConfigKeyInfo* key = FindConfigKey(v1::CONFIG_RESOURCE_TYPE_TOPIC, rule.name());
  if (key == nullptr) {
    return InvalidRequest(fmt::format("{} is not a topic config", ShownText(rule.name())));
  }
  const auto refuse = [key](std::string_view why) {
    return InvalidRequest(fmt::format("the rule for {} is invalid: {}", key->name, why));
  };
  const bool is_range = rule.has_min() || rule.has_max();
  if (key->name.ends_with(".throttled.replicas")) {
    return refuse("throttles are exempt from policies");
  }
  if (is_range != rule.allowed_values().empty()) {
    return refuse("give either a range or allowed values");
  }
  if (is_range && key->type != v1::CONFIG_TYPE_INT && key->type != v1::CONFIG_TYPE_LONG &&
      key->type != v1::CONFIG_TYPE_DOUBLE) {
    return refuse("the config is not a number, so list its allowed values");
  }
  const int64_t lowest = key->name.find("retention.") == std::string_view::npos ? key->min : 0;
  if (!std::isfinite(rule.min()) || !std::isfinite(rule.max()) ||
      (rule.has_min() && rule.min() > static_cast<double>(key->max)) ||
      (rule.has_max() && rule.max() < static_cast<double>(lowest))) {
    return refuse("the config has no value in this range");
  }
  for (std::string& value : *rule.mutable_allowed_values()) {
    value = NormalConfigValue(*key, value);
    KVORUM_RETURN_IF_ERROR(CheckPolicyText("allowed value", value, ".-+"));
    if (const absl::Status status = ValidateConfigValue(*key, value); !status.ok()) {
      return refuse(MessageOf(status));
    }
  }
  return absl::OkStatus();
}

// Returns true if every value that `a` allows is too high for `b`, or is not allowed by it.
bool Excludes(const ConfigRule& a, const ConfigRule& b) {
  const auto is_allowed_by_b = [&b](const std::string& value) {
    const auto& listed = b.allowed_values();
    double number = 0;
    return listed.empty() && absl::SimpleAtod(value, &number)
               ? number < 0 ||
                     ((!b.has_min() || number >= b.min()) && (!b.has_max() || number <= b.max()))
               : std::find(listed.begin(), listed.end(), value) != listed.end();
  };
  const auto& values = a.allowed_values();
  return values.empty() ? a.has_min() && b.has_max() && a.min() > b.max()
                        : std::none_of(values.begin(), values.end(), is_allowed_by_b);
}

// Returns the property for which `a` demands more than `b` allows, or an empty string.
std::string FindContradiction(const TopicPolicy& a, const TopicPolicy& b) {
  const auto exceeds = [](double min, int32_t max) { return max > 0 && min > max; };
  if (exceeds(a.min_replicas(), b.max_replicas())) {
    return "the replication factor";
  }
  if (exceeds(a.min_partitions(), b.max_partitions()) ||
      exceeds(a.min_partitions(), b.max_total_partitions())) {
    return "the partition count";
  }
  for (const ConfigRule& rule : a.configs()) {
    if (rule.name() == kMinInsyncReplicas && exceeds(rule.min(), b.max_replicas())) {
      return "min.insync.replicas and the replication factor";
    }
    for (const ConfigRule& other : b.configs()) {
      if (rule.name() == other.name() && Excludes(rule, other)) {
        return rule.name();
      }
    }
  }
  return "";
}

// Returns true if `b` covers one of the patterns of `a`. The pattern is matched as a name, so this
// misses patterns that only overlap.
bool CoversPatternOf(const TopicPolicy& a, const TopicPolicy& b) {
  return std::any_of(a.topics().begin(), a.topics().end(), [&](const std::string& pattern) {
    return Selects(a, pattern) && Selects(b, pattern);
  });
}

absl::Status CheckSatisfiable(const TopicPolicy& policy, const PoliciesImage& others) {
  if (!CoversPatternOf(policy, policy)) {
    return InvalidRequest("the policy selects no topic, because its exceptions cover its patterns");
  }
  if (const std::string what = FindContradiction(policy, policy); !what.empty()) {
    return InvalidRequest(fmt::format("the policy's rules for {} contradict each other", what));
  }
  for (const auto& [name, other] : others.by_name) {
    if (name == policy.name() || policy.warn() || other->warn()) {
      continue;
    }
    const std::string what =
        std::max(FindContradiction(policy, *other), FindContradiction(*other, policy));
    if (!what.empty() && (CoversPatternOf(policy, *other) || CoversPatternOf(*other, policy))) {
      return InvalidRequest(fmt::format(
          "the rules for {} contradict policy '{}'; add an exception to the wider policy", what,
          name));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckTopicPatterns(const TopicPatterns& patterns) {
  if (patterns.size() > kMaxPolicyListItems) {
    return InvalidRequest(fmt::format("give at most {} patterns", kMaxPolicyListItems));
  }
  for (const std::string& pattern : patterns) {
    KVORUM_RETURN_IF_ERROR(CheckPolicyText("pattern", pattern, "._-*?"));
  }
  return absl::OkStatus();
}

absl::StatusOr<TopicPolicy> NormalPolicy(TopicPolicy policy, const PoliciesImage& others) {
  const size_t bytes = policy.ByteSizeLong();
  policy.DiscardUnknownFields();
  if (policy.ByteSizeLong() != bytes) {
    return MakeError(ErrorReason::UNIMPLEMENTED_FIELD,
                     "the policy has a rule that this release does not support");
  }
  if (bytes > kMaxPolicyBytes ||
      std::max({policy.topics_size(), policy.except_topics_size(), policy.allowed_names_size(),
                policy.configs_size()}) > kMaxPolicyListItems) {
    return InvalidRequest(fmt::format("a policy can have {} bytes, and {} items in each list",
                                      kMaxPolicyBytes, kMaxPolicyListItems));
  }
  KVORUM_RETURN_IF_ERROR(CheckPolicyText("policy name", policy.name(), "._-"));
  if (policy.topics().empty()) {
    policy.add_topics("*");
  }
  for (const auto* list : {&policy.topics(), &policy.except_topics(), &policy.allowed_names()}) {
    KVORUM_RETURN_IF_ERROR(CheckTopicPatterns(*list));
  }
  const auto [lowest, highest] =
      std::minmax({policy.min_replicas(), policy.max_replicas(), policy.min_partitions(),
                   policy.max_partitions(), policy.max_total_partitions()});
  if (lowest < 0 || policy.min_replicas() > static_cast<int32_t>(kMaxReplicas)) {
    return InvalidRequest(fmt::format(
        "a bound cannot be negative, and a partition has at most {} replicas", kMaxReplicas));
  }
  if (highest == 0 && policy.allowed_names().empty() && policy.configs().empty() &&
      !policy.protect()) {
    return InvalidRequest("the policy has no rule; give a bound, allowed names or protection");
  }
  for (ConfigRule& rule : *policy.mutable_configs()) {
    KVORUM_RETURN_IF_ERROR(NormalizeConfigRule(rule));
  }
  KVORUM_RETURN_IF_ERROR(CheckSatisfiable(policy, others));
  return policy;
}

}  // namespace kvorum
