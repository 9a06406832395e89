#include "server/commands/configs/kafka_config_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <vector>

#include "server/base/status_macros.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_key_tables.h"
#include "server/metadata/configs/java_syntax.h"
#include "server/metadata/kafka_features.h"

namespace kvorum {
namespace {

// A range that is narrower than that of the key. The names are unique across resource types.
struct KafkaRange {
  std::string_view name;
  int64_t min;
  int64_t max = INT64_MAX;
};

// The bounds of group configs are the defaults of KRaft's controllers.
constexpr auto kKafkaRanges = std::to_array<KafkaRange>({
    {"segment.bytes", 1 << 20},
    {"log.segment.bytes", 1 << 20},
    {"log.cleaner.threads", 1},
    {"consumer.assignment.interval.ms", 0, 15'000},
    {"consumer.heartbeat.interval.ms", 5'000, 15'000},
    {"consumer.session.timeout.ms", 45'000, 60'000},
    {"share.assignment.interval.ms", 0, 15'000},
    {"share.delivery.count.limit", 2, 10},
    {"share.heartbeat.interval.ms", 5'000, 15'000},
    {"share.partition.max.record.locks", 100, 4'000},
    {"share.record.lock.duration.ms", 15'000, 60'000},
    {"share.session.timeout.ms", 45'000, 60'000},
    {"streams.assignment.interval.ms", 0, 15'000},
    {"streams.heartbeat.interval.ms", 5'000, 15'000},
    {"streams.num.standby.replicas", 0, 2},
    {"streams.num.warmup.replicas", 0, 20},
    {"streams.session.timeout.ms", 45'000, 60'000},
    {"streams.task.offset.interval.ms", 15'000},
});

// Returns false unless all of `text` is a 32-bit integer.
bool ParseJavaInt(std::string_view text, int32_t& number) {
  const char* end = text.data() + text.size();
  const auto [next, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && next == end;
}

// Returns the bound of a group config in the controller's file, if it has one. For example, the
// "max" of streams.num.standby.replicas is group.streams.max.standby.replicas.
std::optional<int64_t> StaticBound(const CommandPolicy& policy, std::string_view name,
                                   std::string_view bound) {
  const size_t dot = name.find('.');
  std::string_view rest = name.substr(dot + 1);
  rest.remove_prefix(rest.starts_with("num.") ? 4 : 0);
  const std::string* text = FindStaticConfig(
      policy.static_configs.get(), fmt::format("group.{}.{}.{}", name.substr(0, dot), bound, rest));
  int32_t number = 0;
  return text != nullptr && ParseJavaInt(*text, number) ? std::optional<int64_t>(number)
                                                        : std::nullopt;
}

bool IsJavaCount(std::string_view text) {
  int32_t number = 0;
  return ParseJavaInt(text, number) && number >= 0;
}

// The following predicates see only values that ValidateConfigValue accepts.

bool IsNonzeroValue(std::string_view value) {
  return value.find_first_not_of("-0") != std::string_view::npos;
}

bool IsKafkaThrottleList(std::string_view value) {
  const std::vector<std::string_view> items = SplitConfigList(value);
  return value.find(' ') == std::string_view::npos &&
         std::all_of(items.begin(), items.end(), [](std::string_view item) {
           const size_t colon = item.find(':');
           return colon == std::string_view::npos ||
                  (IsJavaCount(item.substr(0, colon)) && IsJavaCount(item.substr(colon + 1)));
         });
}

bool IsKafkaSelectorList(std::string_view value) {
  const std::vector<std::string_view> items = SplitConfigList(value);
  return std::all_of(items.begin(), items.end(), [](std::string_view item) {
    return IsJavaPattern(TrimConfigText(item.substr(item.find('=') + 1)));
  });
}

bool IsKafkaConnectionLimitList(std::string_view value) {
  const auto is_host_character = [](char c) {
    return (c >= '0' && c <= ':') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           std::string_view("-%._").find(c) != std::string_view::npos;
  };
  const std::vector<std::string_view> items = SplitConfigList(value);
  return std::all_of(items.begin(), items.end(), [&](std::string_view item) {
    const size_t colon = item.rfind(':');
    const std::string_view host = TrimConfigText(item.substr(0, colon));
    return colon != std::string_view::npos && IsJavaCount(TrimConfigText(item.substr(colon + 1))) &&
           std::all_of(host.begin(), host.end(), is_host_character);
  });
}

struct KafkaSyntax {
  std::string_view name;
  bool (*is_met)(std::string_view value);
  std::string_view wanted;
};

constexpr std::string_view kThrottleListWanted = "32-bit numbers and no spaces";

constexpr auto kKafkaSyntaxes = std::to_array<KafkaSyntax>({
    {"compression.gzip.level", IsNonzeroValue, "1 to 9, or -1 for the default"},
    {"log.retention.ms", IsNonzeroValue, "1 or more, or -1 for no limit"},
    {"follower.replication.throttled.replicas", IsKafkaThrottleList, kThrottleListWanted},
    {"leader.replication.throttled.replicas", IsKafkaThrottleList, kThrottleListWanted},
    {"max.connections.per.ip.overrides", IsKafkaConnectionLimitList, "address:count pairs"},
    {"match", IsKafkaSelectorList,
     "valid regular expressions without look-behind, named groups or nested classes"},
});

constexpr std::string_view kCordonedLogDirs = "cordoned.log.dirs";

absl::Status RefuseKafkaConfig(std::string_view name, std::string_view why) {
  return MakeError(ErrorReason::INVALID_CONFIG, fmt::format("config {} {}", ShownText(name), why));
}

// Returns true if brokers accept this config only for a single broker.
bool IsPerBrokerConfig(std::string_view name) {
  if (name.starts_with("listener.name.")) {
    return !name.ends_with(".max.connections") &&
           !name.ends_with(".max.connection.creation.rate") &&
           !name.ends_with(".num.network.threads");
  }
  return name == "listeners" || name == "listener.security.protocol.map" ||
         name == "principal.builder.class" || name == kCordonedLogDirs ||
         name.starts_with("ssl.") || name.starts_with("sasl.");
}

// Brokers replace invalid bytes, so the value could outgrow its record in their own snapshots.
bool IsUtf8WithLineBreaks(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](char c) { return static_cast<uint8_t>(c) < ' '; }, ' ');
  return IsPrintableUtf8(text);
}

absl::Status CheckKafkaTiering(const PlannedConfigs& configs, const CommandPolicy& policy) {
  constexpr std::string_view kName = "remote.storage.enable";
  if (configs.resource.type() != v1::CONFIG_RESOURCE_TYPE_TOPIC || !configs.Touches(kName)) {
    return absl::OkStatus();
  }
  if (configs.ValueOf(kName) == "true") {
    return policy.has_remote_storage
               ? absl::OkStatus()
               : RefuseKafkaConfig(
                     kName,
                     "cannot be true without tiered storage; configure it on the brokers, then "
                     "start the controllers with --kafka-remote-storage");
  }
  const std::string* before =
      configs.image.Find({configs.resource.type(), configs.resource.name(), kName});
  if (before != nullptr && *before == "true" &&
      configs.ValueOf("remote.log.delete.on.disable") != "true") {
    return RefuseKafkaConfig(
        kName,
        "cannot be turned off while remote data remains; also set "
        "remote.log.delete.on.disable=true, or set only remote.log.copy.disable=true");
  }
  return absl::OkStatus();
}

// A broker that finds one of these contradictions ignores all its dynamic configs. Its properties
// file is unknown here, so the defaults stand in for it.
absl::Status CheckKafkaBrokerConfigsAgree(const PlannedConfigs& configs) {
  constexpr std::string_view kPerIp = "max.connections.per.ip";
  constexpr std::string_view kOverrides = "max.connections.per.ip.overrides";
  if ((configs.Touches(kPerIp) || configs.Touches(kOverrides)) && configs.NumberOf(kPerIp) == 0 &&
      configs.ValueOf(kOverrides).empty()) {
    return RefuseKafkaConfig(kPerIp, fmt::format("cannot be 0 unless {} is set too", kOverrides));
  }
  constexpr std::string_view kBuffer = "log.cleaner.dedupe.buffer.size";
  constexpr std::string_view kThreads = "log.cleaner.threads";
  if ((configs.Touches(kBuffer) || configs.Touches(kThreads)) &&
      configs.NumberOf(kBuffer) / std::max<int64_t>(configs.NumberOf(kThreads), 1) <= 1 << 20) {
    return RefuseKafkaConfig(
        kBuffer,
        fmt::format("must be more than 1 MiB for each of {}; change one of them", kThreads));
  }
  return absl::OkStatus();
}

}  // namespace

const ConfigKeyInfo* FindClusterConfigKey(const MetadataImage& image, v1::ConfigResourceType type,
                                          std::string_view name) {
  if (IsExclusiveTopicKey(name) && image.kafka().is_enabled()) {
    return nullptr;
  }
  const ConfigKeyInfo* key = FindConfigKey(type, name);
  return key == nullptr && type == v1::CONFIG_RESOURCE_TYPE_BROKER && image.kafka().is_enabled()
             ? FindInKeyTable(KafkaBrokerConfigKeys(), name)
             : key;
}

std::string_view KafkaDefaultOf(const ConfigKeyInfo& key) {
  return key.name.ends_with("remote.copy.lag.bytes") ? "-1" : key.default_value;
}

ErrorReason KafkaReasonForUnknownKey(v1::ConfigResourceType type) {
  return type == v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS ? ErrorReason::INVALID_REQUEST
                                                         : ErrorReason::INVALID_CONFIG;
}

std::string NormalKafkaValue(const ConfigKeyInfo& key, std::string_view value) {
  if (key.type != v1::CONFIG_TYPE_LIST) {
    return NormalConfigValue(key, value);
  }
  std::vector<std::string_view> items = SplitConfigList(value);
  std::transform(items.begin(), items.end(), items.begin(), TrimConfigText);
  return fmt::format("{}", fmt::join(items, ","));
}

absl::Status ValidateKafkaValue(v1::ConfigResourceType type, const ConfigKeyInfo& key,
                                std::string_view value, const CommandPolicy& policy) {
  ConfigKeyInfo narrowed = key;
  for (const KafkaRange& range : kKafkaRanges) {
    if (range.name == key.name) {
      narrowed.min = StaticBound(policy, key.name, "min").value_or(range.min);
      narrowed.max = StaticBound(policy, key.name, "max").value_or(range.max);
    }
  }
  const absl::Status status = ValidateConfigValue(narrowed, value);
  // KRaft has another error for an interval that is a number, but out of range.
  int32_t number = 0;
  if (!status.ok() && type == v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS &&
      key.type == v1::CONFIG_TYPE_INT && ParseJavaInt(value, number)) {
    return InvalidRequest(
        fmt::format("config '{}' cannot be {}; use {} to {}", key.name, number, key.min, key.max));
  }
  KVORUM_RETURN_IF_ERROR(status);
  for (const KafkaSyntax& syntax : kKafkaSyntaxes) {
    if (syntax.name == key.name && !syntax.is_met(value)) {
      return RefuseKafkaConfig(
          key.name, fmt::format("cannot be {}; use {}", ShownText(value), syntax.wanted));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckKafkaOperation(const MetadataImage& image, const v1::ConfigResource& resource,
                                 const v1::AlterConfigsRequest::Operation& operation) {
  if (resource.type() != v1::CONFIG_RESOURCE_TYPE_BROKER) {
    return absl::OkStatus();
  }
  const std::string& name = operation.name();
  const bool is_deletion = operation.operation() == v1::CONFIG_OPERATION_DELETE;
  const bool is_cluster_wide = resource.name().empty();
  if (name == kCordonedLogDirs && !HasKafkaLevel(image, kKafkaCordonLevel)) {
    return RefuseKafkaConfig(
        name, fmt::format("needs level {} of Kafka's metadata.version; run `kafka-features upgrade "
                          "--feature metadata.version={}`",
                          kKafkaCordonLevel, kKafkaCordonLevel));
  }
  if (name == kMinInsyncReplicas && image.features().LevelOf(kKafkaElrFeature) > 0 &&
      (is_deletion || !is_cluster_wide)) {
    return RefuseKafkaConfig(name, fmt::format("must have one cluster-wide value while {} is on; "
                                               "change that value, or set it for a topic",
                                               kKafkaElrFeature));
  }
  if (is_deletion) {
    return absl::OkStatus();
  }
  if (name.starts_with("ssl.keystore.") || name.starts_with("ssl.truststore.") ||
      name == "ssl.key.password") {
    return RefuseKafkaConfig(
        name, "can be changed only for one listener; prefix it with listener.name.NAME.");
  }
  if (is_cluster_wide && IsPerBrokerConfig(name)) {
    return RefuseKafkaConfig(name, "cannot be set for the whole cluster; set it for each broker");
  }
  return IsUtf8WithLineBreaks(operation.value())
             ? absl::OkStatus()
             : RefuseKafkaConfig(name, "has a value that is not text; use UTF-8");
}

absl::Status CheckNoNewCordons(const MetadataImage& image,
                               const std::vector<v1::MetadataRecord>& records) {
  for (const v1::MetadataRecord& record : records) {
    const v1::ConfigRecord& config = record.config();
    if (!image.kafka().is_enabled() || config.name() != kCordonedLogDirs) {
      continue;
    }
    const std::string* stored =
        image.configs().Find({config.resource_type(), config.resource_name(), config.name()});
    const std::vector<std::string_view> before =
        SplitConfigList(stored == nullptr ? std::string_view() : *stored);
    for (const std::string_view path : SplitConfigList(config.value())) {
      if (std::find(before.begin(), before.end(), path) == before.end()) {
        return RefuseKafkaConfig(config.name(),
                                 "can gain a directory only through its broker, which checks the "
                                 "path; use kafka-configs with --bootstrap-server");
      }
    }
  }
  return absl::OkStatus();
}

absl::Status CheckKafkaConfigsAgree(const PlannedConfigs& configs, const CommandPolicy& policy) {
  KVORUM_RETURN_IF_ERROR(CheckConfigsAgree(configs));
  if (configs.resource.type() == v1::CONFIG_RESOURCE_TYPE_BROKER) {
    return CheckKafkaBrokerConfigsAgree(configs);
  }
  return CheckKafkaTiering(configs, policy);
}

}  // namespace kvorum
