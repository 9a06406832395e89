#include "server/kafka/properties/mapped_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/configs/kafka_config_rules.h"
#include "server/config/settings.h"
#include "server/kafka/properties/property_table.h"
#include "server/kafka/properties/property_values.h"

namespace kvorum::kafka {
namespace {

using SettingValues = std::map<std::string, std::string>;

// Kafka's properties decide these, because brokers and KRaft rely on them too.
constexpr auto kSettingsFromKafka = std::to_array<std::string_view>(
    {"auto-join", "cluster-id", "controller-advertised", "controller-listener", "data-dir",
     "kafka-advertised", "kafka-listener", "node-id", "observer"});

absl::Status SetFromProperty(std::string_view key, const Setting& setting, const std::string& value,
                             SettingValues& values) {
  ServerConfig scratch;
  if (const absl::Status status = setting.set(setting, value, scratch); !status.ok()) {
    return InvalidRequest(fmt::format("{}: {}", key, MessageOf(status)));
  }
  values[std::string(setting.name)] = value;
  return absl::OkStatus();
}

absl::Status MapProperty(const Properties& properties, const PropertyRule& rule,
                         SettingValues& values) {
  const Setting& setting = *FindSetting(rule.setting);
  if (setting.is_switch) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<bool> on, BooleanProperty(properties, rule.names));
    return on.has_value() ? SetFromProperty(rule.names, setting, *on ? "true" : "false", values)
                          : absl::OkStatus();
  }
  KVORUM_ASSIGN_OR_RETURN(std::optional<int64_t> number, WholeProperty(properties, rule.names));
  if (!number.has_value()) {
    return absl::OkStatus();
  }
  if (rule.use == PropertyUse::kLimit) {
    const bool is_unlimited = (*number < 0 && rule.setting.starts_with("log-retention-")) ||
                              (*number == 0 && rule.setting == "snapshot-max-interval-ms");
    if (*number < 0 && !is_unlimited) {
      return InvalidRequest(fmt::format("{} must not be negative", rule.names));
    }
    number = is_unlimited ? setting.max : std::clamp(*number, setting.min, setting.max);
  }
  return SetFromProperty(rule.names, setting, std::to_string(*number), values);
}

absl::Status MapLeaderBalance(const Properties& properties, SettingValues& values) {
  const Setting& setting = *FindSetting("leader-balance-interval-ms");
  KVORUM_ASSIGN_OR_RETURN(const std::optional<bool> is_on,
                          BooleanProperty(properties, "auto.leader.rebalance.enable"));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<int64_t> seconds,
                          WholeProperty(properties, "leader.imbalance.check.interval.seconds"));
  if (!is_on.value_or(true)) {
    values[std::string(setting.name)] = "0";
  } else if (seconds.has_value()) {
    values[std::string(setting.name)] =
        std::to_string(std::clamp<int64_t>(*seconds, 1, setting.max / 1000) * 1000);
  }
  return absl::OkStatus();
}

// Kvorum requires an order among its timeouts that KRaft does not, so this shortens the inner ones.
void NestTimeouts(SettingValues& values) {
  const auto millis = [&values](const std::string& name) {
    const auto found = values.find(name);
    const std::string text = found == values.end() ? FindSetting(name)->get({}) : found->second;
    return ParseWhole(text).value.value_or(0);
  };
  const auto nest = [&](const std::string& inner, int64_t factor, const std::string& outer) {
    if (millis(inner) * factor >= millis(outer)) {
      values[inner] = std::to_string(millis(outer) / (factor + 1));
    }
  };
  nest("quorum-fetch-timeout-ms", 1, "broker-session-timeout-ms");
  nest("quorum-fetch-max-wait-ms", 2, "quorum-fetch-timeout-ms");
  nest("quorum-retry-backoff-ms", 1, "quorum-election-timeout-ms");
}

absl::Status MapOwnSettings(const Properties& properties, SettingValues& values) {
  for (const auto& [key, value] : properties) {
    const Setting* setting = key.starts_with(kOwnSettingPrefix)
                                 ? FindSetting(key.substr(kOwnSettingPrefix.size()))
                                 : nullptr;
    if (setting == nullptr) {
      continue;
    }
    if (std::count(kSettingsFromKafka.begin(), kSettingsFromKafka.end(), setting->name) > 0) {
      return InvalidRequest(fmt::format(
          "{} cannot be set, because Kafka's own properties decide it; remove it", key));
    }
    KVORUM_RETURN_IF_ERROR(SetFromProperty(key, *setting, value, values));
  }
  return absl::OkStatus();
}

struct TimeSynonym {
  std::string_view name;
  std::string_view name_in_millis;
  int64_t millis;
};

// An earlier row wins over a later one.
constexpr auto kTimeSynonyms = std::to_array<TimeSynonym>({
    {"log.retention.minutes", "log.retention.ms", 60'000},
    {"log.retention.hours", "log.retention.ms", 3'600'000},
    {"log.roll.hours", "log.roll.ms", 3'600'000},
    {"log.roll.jitter.hours", "log.roll.jitter.ms", 3'600'000},
});

}  // namespace

absl::StatusOr<std::map<std::string, std::string>> MapSettings(const Properties& properties) {
  SettingValues values = {{"http-listener", "off"}, {"kafka-default-replication-factor", "1"}};
  for (const PropertyRule& rule : PropertyRules()) {
    if (!rule.setting.empty()) {
      KVORUM_RETURN_IF_ERROR(MapProperty(properties, rule, values));
    }
  }
  KVORUM_RETURN_IF_ERROR(MapLeaderBalance(properties, values));
  NestTimeouts(values);
  KVORUM_RETURN_IF_ERROR(MapOwnSettings(properties, values));
  return values;
}

absl::StatusOr<StaticConfigs> StaticConfigsOf(const Properties& properties) {
  StaticConfigs configs;
  for (const auto& [name, value] : properties) {
    const PropertyRule* rule = FindPropertyRule(name);
    if (rule == nullptr || rule->use != PropertyUse::kStatic || value.empty()) {
      continue;
    }
    if (const ConfigKeyInfo* key = FindConfigKey(v1::CONFIG_RESOURCE_TYPE_BROKER, name)) {
      // Kafka reads every negative retention time in this file as unlimited.
      const bool is_unlimited = name == "log.retention.ms" && ParseWhole(value).value < 0 &&
                                ParseWhole(value).value.has_value();
      configs[name] = is_unlimited ? "-1" : NormalKafkaValue(*key, value);
      if (const absl::Status status = ValidateConfigValue(*key, configs[name]); !status.ok()) {
        return InvalidRequest(fmt::format("{}: {}", name, MessageOf(status)));
      }
    } else {
      KVORUM_ASSIGN_OR_RETURN(const std::optional<int64_t> number, WholeProperty(properties, name));
      configs[name] = std::to_string(std::clamp<int64_t>(number.value_or(0), -1, INT32_MAX));
    }
  }
  for (const TimeSynonym& synonym : kTimeSynonyms) {
    if (const auto found = configs.find(synonym.name); found != configs.end()) {
      const int64_t count = ParseWhole(found->second).value.value_or(0);
      configs.emplace(synonym.name_in_millis,
                      std::to_string(count < 0 ? -1 : count * synonym.millis));
      configs.erase(found);
    }
  }
  return configs;
}

}  // namespace kvorum::kafka
