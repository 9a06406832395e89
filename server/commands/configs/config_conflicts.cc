#include "server/commands/configs/config_conflicts.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <initializer_list>

#include "server/base/errors.h"

namespace kvorum {
namespace {

// Checks the rules that relate the effective values of configs, and keeps the first violation.
class Agreement {
 public:
  explicit Agreement(const PlannedConfigs& configs) : configs_(configs) {}

  absl::Status status() const { return status_; }

  void CheckCompaction(std::string_view least, std::string_view most) {
    Require(configs_.NumberOf(least) <= configs_.NumberOf(most), {least, most},
            "the minimum compaction lag must not exceed the maximum");
  }

  void CheckTiering() {
    constexpr std::string_view kTiered = "remote.storage.enable";
    if (configs_.ValueOf(kTiered) != "true") {
      return;
    }
    const std::vector<std::string_view> policy =
        SplitConfigList(configs_.ValueOf("cleanup.policy"));
    Require(std::all_of(policy.begin(), policy.end(), [](auto item) { return item == "delete"; }),
            {kTiered, "cleanup.policy"}, "a tiered topic cannot be compacted");
    CheckTieredRetention(kTiered, "retention.bytes", "local.retention.bytes",
                         "remote.copy.lag.bytes");
    CheckTieredRetention(kTiered, "retention.ms", "local.retention.ms", "remote.copy.lag.ms");
  }

  void CheckHeartbeats(std::string_view interval, std::string_view session) {
    Require(configs_.NumberOf(interval) < configs_.NumberOf(session), {interval, session},
            "the session timeout must exceed the heartbeat interval");
  }

 private:
  // Checks retention by either size or time. A value of -1 means unlimited.
  void CheckTieredRetention(std::string_view tiered, std::string_view whole_name,
                            std::string_view local_name, std::string_view lag_name) {
    constexpr std::string_view kReadsOnly = "remote.log.copy.disable";
    constexpr int64_t kAsWhole = -2;
    const int64_t whole = configs_.NumberOf(whole_name);
    const int64_t local =
        configs_.NumberOf(local_name) == kAsWhole ? whole : configs_.NumberOf(local_name);
    Require(whole < 0 || (local >= 0 && local <= whole), {tiered, whole_name, local_name},
            "local retention must not exceed total retention");
    Require(local < 0 || configs_.NumberOf(lag_name) <= local,
            {tiered, whole_name, local_name, lag_name},
            "the copy lag must not exceed local retention");
    Require(configs_.ValueOf(kReadsOnly) != "true" || local == whole,
            {tiered, kReadsOnly, whole_name, local_name},
            "local retention must equal total retention when remote copying is disabled");
  }

  void Require(bool holds, std::initializer_list<std::string_view> names, std::string_view rule) {
    if (holds || !status_.ok() || std::none_of(names.begin(), names.end(), [this](auto name) {
          return configs_.Touches(name);
        })) {
      return;
    }
    std::string values;
    for (const std::string_view name : names) {
      values += fmt::format("{}{}={}", values.empty() ? "" : ", ", name, configs_.ValueOf(name));
    }
    status_ = MakeError(ErrorReason::INVALID_CONFIG,
                        fmt::format("{} conflict: {}; change one of them", values, rule));
  }

  const PlannedConfigs& configs_;
  absl::Status status_;
};

}  // namespace

std::vector<const v1::ConfigRecord*> StoredConfigsOf(const ConfigsImage& image,
                                                     const v1::ConfigResource& resource) {
  std::vector<const v1::ConfigRecord*> stored;
  for (auto at = image.configs.lower_bound(ConfigKey{resource.type(), resource.name(), {}});
       at != image.configs.end() && at->key.type == resource.type() &&
       at->key.resource == resource.name();
       ++at) {
    stored.push_back(at->value.get());
  }
  return stored;
}

std::string_view PlannedConfigs::ValueOf(std::string_view name) const {
  const auto change = changes.find(name);
  if (change != changes.end() && change->second.has_value()) {
    return *change->second;
  }
  if (change == changes.end()) {
    if (const std::string* own = image.Find({resource.type(), resource.name(), name})) {
      return *own;
    }
  }
  const ConfigKeyInfo& key = *FindConfigKey(resource.type(), name);
  const bool is_broker = resource.type() == v1::CONFIG_RESOURCE_TYPE_BROKER;
  const std::string_view fallback = is_broker ? name : key.broker_key;
  const std::string* all = fallback.empty() || (is_broker && resource.name().empty())
                               ? nullptr
                               : image.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, {}, fallback});
  if (all == nullptr) {
    const bool is_group = resource.type() == v1::CONFIG_RESOURCE_TYPE_GROUP;
    all = FindStaticConfig(static_configs,
                           is_group ? fmt::format("group.{}", name) : std::string(fallback));
  }
  return all == nullptr ? key.default_value : std::string_view(*all);
}

int64_t PlannedConfigs::NumberOf(std::string_view name) const {
  const std::string_view text = ValueOf(name);
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);  // validated when it was set
  return number;
}

bool PlannedConfigs::Touches(std::string_view name) const {
  const auto change = changes.find(name);
  return change != changes.end() && (checks_deletions || change->second.has_value());
}

absl::Status CheckConfigsAgree(const PlannedConfigs& configs) {
  Agreement agreement(configs);
  switch (configs.resource.type()) {
    case v1::CONFIG_RESOURCE_TYPE_TOPIC:
      agreement.CheckCompaction("min.compaction.lag.ms", "max.compaction.lag.ms");
      agreement.CheckTiering();
      break;
    case v1::CONFIG_RESOURCE_TYPE_BROKER:
      agreement.CheckCompaction("log.cleaner.min.compaction.lag.ms",
                                "log.cleaner.max.compaction.lag.ms");
      break;
    case v1::CONFIG_RESOURCE_TYPE_GROUP:
      agreement.CheckHeartbeats("consumer.heartbeat.interval.ms", "consumer.session.timeout.ms");
      agreement.CheckHeartbeats("share.heartbeat.interval.ms", "share.session.timeout.ms");
      agreement.CheckHeartbeats("streams.heartbeat.interval.ms", "streams.session.timeout.ms");
      break;
    default:  // no rule relates the configs of other resources
      break;
  }
  return agreement.status();
}

}  // namespace kvorum
