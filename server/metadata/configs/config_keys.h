#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/config.pb.h"

namespace kvorum {

// Of topics, and of all brokers for those topics that have none: the only config that other
// metadata follows from (topics/topics_image.h).
inline constexpr char kMinInsyncReplicas[] = "min.insync.replicas";

// Of a broker, and of all that have none of their own: whether it may serve. Not Kafka's.
inline constexpr char kUnfenceEnable[] = "broker.unfence.enable";

// The keys of exclusive topics, which a Kafka cluster does not have.
inline constexpr char kLevellingDelay[] = "levelling.delay.ms";
inline constexpr char kLevellingByLoad[] = "levelling.by.load";
inline constexpr char kMovesPerHour[] = "levelling.moves.per.hour";
inline constexpr char kParkedPartitions[] = "parked.partitions";
inline constexpr char kParkedByController[] = "parked.by.controller";
inline constexpr char kStandby[] = "standby";
inline constexpr char kSuspectPartitions[] = "suspect.partitions";

inline bool IsExclusiveTopicKey(std::string_view name) {
  return name == kLevellingDelay || name == kLevellingByLoad || name == kMovesPerHour ||
         name == kParkedPartitions || name == kParkedByController || name == kStandby ||
         name == kSuspectPartitions;
}

inline constexpr size_t kMaxConfigValueBytes = 32'767;  // Kafka's: a signed 16-bit length
inline constexpr size_t kMaxSecretNameBytes = 512;

// The defaults and bounds of configs in a Kafka controller's file, by the names in that file.
using StaticConfigs = std::map<std::string, std::string, std::less<>>;

// Returns null if `configs` is null or lacks the name.
inline const std::string* FindStaticConfig(const StaticConfigs* configs, std::string_view name) {
  return configs != nullptr && configs->contains(name) ? &configs->find(name)->second : nullptr;
}

// The syntax of all items of a list together. A string is checked as a single item.
struct ConfigListForm {
  bool (*is_met)(const std::vector<std::string_view>& items);
  std::string_view wanted;  // in words
};

// What is known about one config key: the only place that knows it. Plain value.
struct ConfigKeyInfo {
  std::string_view name;
  v1::ConfigType type = v1::CONFIG_TYPE_UNSPECIFIED;
  std::string_view default_value;
  // Of numbers, inclusive.
  int64_t min = INT64_MIN;
  int64_t max = INT64_MAX;
  // Of strings and the items of lists, separated by '|'; empty: anything.
  std::string_view allowed;
  const ConfigListForm* form = nullptr;  // of lists and strings; null: any
  // Of a topic's key: the broker key it falls back to; empty: none.
  std::string_view broker_key;
  std::string_view documentation;
};

// Returns the keys that a description always lists, sorted by name. Empty for an unknown type.
std::span<const ConfigKeyInfo> ConfigKeysOf(v1::ConfigResourceType type);

// Also finds Kafka's internal keys, which ConfigKeysOf omits. Returns null for an unknown key.
const ConfigKeyInfo* FindConfigKey(v1::ConfigResourceType type, std::string_view name);

// True for what brokers alone know: ssl.*, listener.name.*, configs of plug-ins. It may be a
// password.
bool IsSecret(v1::ConfigResourceType type, std::string_view name);

// The items of a list value, without the blanks around them; none for an empty one.
std::vector<std::string_view> SplitConfigList(std::string_view value);

// Returns `text` without leading and trailing spaces and control characters other than NUL.
std::string_view TrimConfigText(std::string_view text);

// Returns `value` as it is stored, so that readers need not know all that Kafka's parsers accept.
// Every value but a list is trimmed, numbers lose their plus sign, and booleans become lower case.
std::string NormalConfigValue(const ConfigKeyInfo& key, std::string_view value);

// OK if `value`, a normal one, is of the key's type and range. Else INVALID_CONFIG.
absl::Status ValidateConfigValue(const ConfigKeyInfo& key, std::string_view value);

}  // namespace kvorum
