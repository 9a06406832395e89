// Checks what a cluster has stored before Kafka is enabled.

#include <fmt/format.h>

#include <string>
#include <string_view>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/item_status.h"
#include "server/commands/configs/configs_commands.h"
#include "server/commands/configs/kafka_config_rules.h"
#include "server/commands/partitions/election_rules.h"
#include "server/commands/quotas/quota_address.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_key_tables.h"

namespace kvorum {
namespace {

absl::Status CheckStoredConfig(const CommandContext& context, const v1::ConfigResource& resource,
                               const v1::ConfigRecord& stored) {
  const MetadataImage& image = context.image;
  const auto refuse = [&stored](std::string_view why) {
    return InvalidRequest(fmt::format("config {} {}", ShownText(stored.name()), why));
  };
  v1::AlterConfigsRequest::Operation operation;
  operation.set_operation(v1::CONFIG_OPERATION_SET);
  operation.set_name(stored.name());
  operation.set_value(stored.has_secret() ? stored.secret() : stored.value());
  KVORUM_RETURN_IF_ERROR(CheckKafkaOperation(image, resource, operation));
  const bool is_broker = resource.type() == v1::CONFIG_RESOURCE_TYPE_BROKER;
  if (is_broker && !resource.name().empty() && stored.name() == kMinInsyncReplicas &&
      ElectionRules::Of(image).tracks_eligible) {
    return refuse("cannot differ between brokers; delete it");
  }
  const ConfigKeyInfo* key = FindConfigKey(resource.type(), stored.name());
  if (key == nullptr && is_broker) {
    key = FindInKeyTable(KafkaBrokerConfigKeys(), stored.name());
  }
  if (key == nullptr) {
    return absl::OkStatus();  // brokers ignore it
  }
  const absl::Status status =
      ValidateKafkaValue(resource.type(), *key, operation.value(), context.policy);
  return !status.ok() && stored.has_secret() ? refuse("has an invalid value; change or delete it")
                                             : status;
}

absl::Status CheckStoredResource(const CommandContext& context,
                                 const v1::ConfigResource& resource) {
  PlannedConfigs all{.image = context.image.configs(),
                     .resource = resource,
                     .changes = {},
                     .static_configs = context.policy.static_configs.get()};
  for (const v1::ConfigRecord* stored : StoredConfigsOf(all.image, resource)) {
    KVORUM_RETURN_IF_ERROR(CheckStoredConfig(context, resource, *stored));
    if (!stored->has_secret()) {
      all.changes.emplace(stored->name(), stored->value());
    }
  }
  return CheckKafkaConfigsAgree(all, context.policy);
}

std::string ShownConfigResource(const v1::ConfigResource& resource) {
  switch (resource.type()) {
    case v1::CONFIG_RESOURCE_TYPE_TOPIC:
      return fmt::format("topic '{}'", resource.name());
    case v1::CONFIG_RESOURCE_TYPE_BROKER:
      return resource.name().empty() ? "all brokers" : "broker " + resource.name();
    case v1::CONFIG_RESOURCE_TYPE_GROUP:
      return fmt::format("group '{}'", resource.name());
    default:
      return fmt::format("client metrics '{}'", resource.name());
  }
}

// Early releases stored addresses that only look numeric.
absl::Status CheckStoredQuotaAddresses(const QuotasImage& quotas) {
  for (const auto& [key, quota] : quotas.quotas) {
    const v1::QuotaEntity& part = quota->entity[0];
    if (part.type() == v1::QUOTA_ENTITY_TYPE_IP && part.has_name() &&
        !IsQuotaAddress(part.name(), /*is_kafka=*/true)) {
      return InvalidRequest(fmt::format(
          "Kafka brokers would reject the quota of ip {}, which is not an address; remove it",
          ShownText(part.name())));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckConfigsForKafka(const CommandContext& context) {
  v1::ConfigResource resource;
  for (const auto& [key, stored] : context.image.configs().configs) {
    if (key.type == resource.type() && key.resource == resource.name()) {
      continue;
    }
    resource.set_type(key.type);
    resource.set_name(std::string(key.resource));
    if (const absl::Status status = CheckStoredResource(context, resource); !status.ok()) {
      return InvalidRequest(fmt::format("Kafka brokers would reject a config of {}: {}",
                                        ShownConfigResource(resource),
                                        ToItemStatus(status).message()));
    }
  }
  return CheckStoredQuotaAddresses(context.image.quotas());
}

}  // namespace kvorum
