#include "server/commands/configs/resource_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/configs/config_sizes.h"
#include "server/commands/configs/custom_configs.h"
#include "server/commands/configs/kafka_config_rules.h"
#include "server/commands/configs/minimum_isr.h"
#include "server/commands/partitions/election_rules.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum {
namespace {

using ConfigOperation = v1::AlterConfigsRequest::Operation;

absl::Status UnknownKey(const MetadataImage& image, v1::ConfigResourceType type,
                        std::string_view name) {
  const bool is_kafka = image.kafka().is_enabled();
  const bool takes_custom = !is_kafka && type == v1::CONFIG_RESOURCE_TYPE_TOPIC;
  return MakeError(
      is_kafka ? KafkaReasonForUnknownKey(type) : ErrorReason::INVALID_CONFIG,
      fmt::format("config {} is not known for this kind of resource; describe the "
                  "resource to see those that are{}",
                  ShownText(name), takes_custom ? ", or name your own custom.NAME" : ""));
}

// Returns `value` as it is stored, or the reason why this cluster does not accept it.
absl::StatusOr<std::string> AcceptValue(const CommandContext& context, v1::ConfigResourceType type,
                                        const ConfigKeyInfo& key, std::string_view value) {
  const bool is_kafka = context.image.kafka().is_enabled();
  std::string normal = is_kafka ? NormalKafkaValue(key, value) : NormalConfigValue(key, value);
  KVORUM_RETURN_IF_ERROR(is_kafka ? ValidateKafkaValue(type, key, normal, context.policy)
                                  : ValidateConfigValue(key, normal));
  return normal;
}

// Returns `current` with the operation's items added or removed.
absl::StatusOr<std::string> EditList(const ConfigKeyInfo& key, std::string_view current,
                                     const ConfigOperation& operation) {
  if (key.type != v1::CONFIG_TYPE_LIST) {
    return MakeError(ErrorReason::INVALID_CONFIG,
                     fmt::format("config '{}' is not a list; use SET", key.name));
  }
  std::vector<std::string_view> items = SplitConfigList(current);
  std::erase(items, "");
  for (const std::string_view item : SplitConfigList(operation.value())) {
    const auto found = std::find(items.begin(), items.end(), item);
    if (operation.operation() == v1::CONFIG_OPERATION_SUBTRACT) {
      if (found != items.end()) {
        items.erase(found);
      }
    } else if (found == items.end()) {
      items.push_back(item);
    }
  }
  return fmt::format("{}", fmt::join(items, ","));
}

// Returns the value after `operation`, or nullopt if the config is deleted.
absl::StatusOr<std::optional<std::string>> NewValue(const CommandContext& context,
                                                    v1::ConfigResourceType type,
                                                    const ConfigKeyInfo& key,
                                                    const std::string* current,
                                                    const ConfigOperation& operation) {
  std::string value = operation.value();
  switch (operation.operation()) {
    case v1::CONFIG_OPERATION_DELETE:
      if (!operation.value().empty()) {
        return MakeError(
            ErrorReason::INVALID_REQUEST,
            fmt::format("DELETE of config '{}' has a value; leave it unset", key.name));
      }
      return std::optional<std::string>();
    case v1::CONFIG_OPERATION_SET:
      break;
    case v1::CONFIG_OPERATION_APPEND:
    case v1::CONFIG_OPERATION_SUBTRACT: {
      // Validate appended items first, so that an error quotes them as they were sent. Subtracted
      // items may be invalid, because they may have been stored before they were rejected.
      if (operation.operation() == v1::CONFIG_OPERATION_APPEND) {
        KVORUM_RETURN_IF_ERROR(AcceptValue(context, type, key, operation.value()).status());
      }
      KVORUM_ASSIGN_OR_RETURN(
          value, EditList(key, current != nullptr ? *current : key.default_value, operation));
      break;
    }
    default:
      return MakeError(
          ErrorReason::INVALID_REQUEST,
          fmt::format("operation {} on config '{}' is unknown; use SET, DELETE, APPEND "
                      "or SUBTRACT",
                      static_cast<int>(operation.operation()), key.name));
  }
  KVORUM_ASSIGN_OR_RETURN(value, AcceptValue(context, type, key, value));
  return std::optional(std::move(value));
}

// Rejects a per-broker min.insync.replicas, because the eligibility of replicas must not depend on
// which broker leads (KIP-966).
absl::Status CheckMayDiffer(const v1::ConfigResource& resource, const ConfigKeyInfo& key,
                            const ConfigOperation& operation) {
  if (resource.type() != v1::CONFIG_RESOURCE_TYPE_BROKER || resource.name().empty() ||
      key.name != kMinInsyncReplicas || operation.operation() == v1::CONFIG_OPERATION_DELETE) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::INVALID_CONFIG,
      fmt::format("config '{}' can't differ from broker to broker; set it for all (the "
                  "resource named ''), or for a topic",
                  key.name));
}

// Sets the key fields that both record types share.
template <typename Record>
void SetKey(const v1::ConfigResource& resource, std::string_view name, Record& record) {
  record.set_resource_type(resource.type());
  record.set_resource_name(resource.name());
  record.set_name(std::string(name));
}

// Plans a change to a config that only brokers know. It may be a password, so no message shows its
// value. An unchanged value is written again, so that callers cannot test guesses and the broker
// reloads it as in Kafka.
absl::StatusOr<std::optional<v1::MetadataRecord>> PlanSecret(const v1::ConfigResource& resource,
                                                             const ConfigOperation& operation,
                                                             const ConfigsImage& configs) {
  if (operation.name().size() > kMaxSecretNameBytes || !IsPrintableUtf8(operation.name())) {
    return MakeError(ErrorReason::INVALID_CONFIG,
                     fmt::format("a config name of {} bytes; use 1 to {} of printable UTF-8",
                                 operation.name().size(), kMaxSecretNameBytes));
  }
  if (operation.value().size() > kMaxConfigValueBytes) {
    return MakeError(ErrorReason::INVALID_CONFIG,
                     fmt::format("the value of config '{}' is {} bytes long; the limit is {}",
                                 operation.name(), operation.value().size(), kMaxConfigValueBytes));
  }
  v1::MetadataRecord record;
  if (operation.operation() == v1::CONFIG_OPERATION_SET) {
    SetKey(resource, operation.name(), *record.mutable_config());
    record.mutable_config()->set_secret(operation.value());
    return std::optional(std::move(record));
  }
  if (operation.operation() != v1::CONFIG_OPERATION_DELETE || !operation.value().empty()) {
    return MakeError(ErrorReason::INVALID_CONFIG,
                     fmt::format("config '{}' is known to brokers only; use SET, or DELETE without "
                                 "a value",
                                 operation.name()));
  }
  if (configs.Find({resource.type(), resource.name(), operation.name()}) == nullptr) {
    return std::optional<v1::MetadataRecord>();
  }
  SetKey(resource, operation.name(), *record.mutable_remove_config());
  record.mutable_remove_config()->set_was_secret(true);
  return std::optional(std::move(record));
}

}  // namespace

absl::Status ResourcePlan::Add(std::string_view name,
                               const v1::AlterConfigsRequest::Operation& operation) {
  if (planned_.changes.contains(name)) {
    return MakeError(
        ErrorReason::INVALID_REQUEST,
        fmt::format("config {} is named more than once; name it once", ShownText(name)));
  }
  if (is_kafka_) {
    KVORUM_RETURN_IF_ERROR(CheckKafkaOperation(image_, resource_, operation));
  }
  const std::optional<ConfigKeyInfo> custom = FindCustomConfigKey(image_, KeyFor(name));
  const ConfigKeyInfo* key =
      custom.has_value() ? &*custom : FindClusterConfigKey(image_, resource_.type(), name);
  // A config that was stored as a secret remains one even if a later release knows the key. A Kafka
  // cluster still validates it.
  if (key == nullptr ? IsSecret(resource_.type(), name) : !is_kafka_ && HoldsSecret(name)) {
    KVORUM_ASSIGN_OR_RETURN(std::optional<v1::MetadataRecord> record,
                            PlanSecret(resource_, operation, image_.configs()));
    if (record.has_value()) {
      records_.push_back(*std::move(record));
    }
    planned_.changes.emplace(name, std::nullopt);  // no rule involves it
    return absl::OkStatus();
  }
  if (key == nullptr) {
    if (!is_kafka_ || operation.operation() != v1::CONFIG_OPERATION_DELETE) {
      return UnknownKey(image_, resource_.type(), name);
    }
    Change(name, std::nullopt);
    return absl::OkStatus();
  }
  if (ElectionRules::Of(image_).tracks_eligible) {
    KVORUM_RETURN_IF_ERROR(CheckMayDiffer(resource_, *key, operation));
  }
  KVORUM_ASSIGN_OR_RETURN(std::optional<std::string> value,
                          NewValue(context_, resource_.type(), *key, Current(name), operation));
  Change(name, std::move(value));
  return absl::OkStatus();
}

absl::Status ResourcePlan::DeleteOthers() {
  ConfigOperation deletion;
  deletion.set_operation(v1::CONFIG_OPERATION_DELETE);
  for (const v1::ConfigRecord* stored : StoredConfigsOf(image_.configs(), resource_)) {
    if (planned_.changes.contains(stored->name())) {
      continue;
    }
    deletion.set_name(stored->name());
    if (is_kafka_) {
      KVORUM_RETURN_IF_ERROR(CheckKafkaOperation(image_, resource_, deletion));
    }
    Change(stored->name(), std::nullopt);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<v1::MetadataRecord>> ResourcePlan::Finish() {
  KVORUM_RETURN_IF_ERROR(is_kafka_ ? CheckKafkaConfigsAgree(planned_, context_.policy)
                                   : CheckConfigsAgree(planned_));
  KVORUM_RETURN_IF_ERROR(CheckConfigSizes(context_, resource_, records_));
  if (resource_.type() == v1::CONFIG_RESOURCE_TYPE_BROKER &&
      context_.policy.check_own_configs != nullptr) {
    ConfigsImage after = image_.configs();
    for (const v1::MetadataRecord& record : records_) {
      if (record.has_config()) {
        after.Replay(record.config(), image_.provenance().end_offset, image_.topics());
      } else {
        after.Replay(record.remove_config(), image_.provenance().end_offset);
      }
    }
    KVORUM_RETURN_IF_ERROR(context_.policy.check_own_configs(image_.configs(), after));
  }
  return std::move(records_);
}

const std::string* ResourcePlan::Current(std::string_view name) const {
  const auto* found = image_.configs().configs.Find(KeyFor(name));
  if (found == nullptr) {
    return nullptr;
  }
  return (*found)->has_secret() ? &(*found)->secret() : &(*found)->value();
}

void ResourcePlan::Change(std::string_view name, std::optional<std::string> value) {
  if (!value.has_value() && name == kMinInsyncReplicas &&
      resource_.type() == v1::CONFIG_RESOURCE_TYPE_TOPIC) {
    // Without the config, elections would use a minimum that brokers do not resolve.
    if (const int32_t recorded = RecordedMinInsync(image_.topics(), resource_.name())) {
      value = std::to_string(recorded);
    }
  }
  const std::string* current = Current(name);
  const bool is_secret = HoldsSecret(name);
  if (value.has_value() && (current == nullptr || is_secret || *current != *value)) {
    v1::ConfigRecord& record = *records_.emplace_back().mutable_config();
    SetKey(resource_, name, record);
    *(is_secret ? record.mutable_secret() : record.mutable_value()) = *value;
  } else if (!value.has_value() && current != nullptr) {
    v1::RemoveConfigRecord& record = *records_.emplace_back().mutable_remove_config();
    SetKey(resource_, name, record);
    record.set_was_secret(is_secret);
  }
  planned_.changes.emplace(name, std::move(value));
}

}  // namespace kvorum
