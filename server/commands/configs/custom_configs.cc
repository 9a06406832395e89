#include "server/commands/configs/custom_configs.h"

#include <string>

#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

// Whether any broker, or the default of all brokers, stores `name` as a secret.
bool AnyBrokerHoldsSecret(const ConfigsImage& image, std::string_view name) {
  constexpr auto kBroker = v1::CONFIG_RESOURCE_TYPE_BROKER;
  auto next = image.configs.lower_bound(ConfigKey{.type = kBroker, .resource = {}, .name = {}});
  while (next != image.configs.end() && next->key.type == kBroker) {
    const std::string_view broker = next->key.resource;
    if (image.HoldsSecret({.type = kBroker, .resource = broker, .name = name})) {
      return true;
    }
    const std::string successor = std::string(broker) + '\0';
    next = image.configs.lower_bound(ConfigKey{.type = kBroker, .resource = successor, .name = {}});
  }
  return false;
}

}  // namespace

std::optional<ConfigKeyInfo> FindCustomConfigKey(const MetadataImage& image,
                                                 const ConfigKey& config) {
  const bool is_custom = config.name.starts_with(kCustomConfigPrefix) &&
                         config.name.size() > kCustomConfigPrefix.size() &&
                         config.name.size() <= kMaxSecretNameBytes && IsPrintableUtf8(config.name);
  const bool is_broker = config.type == v1::CONFIG_RESOURCE_TYPE_BROKER;
  if (!is_custom || image.kafka().is_enabled() ||
      (!is_broker && config.type != v1::CONFIG_RESOURCE_TYPE_TOPIC)) {
    return std::nullopt;
  }
  // Earlier releases stored such a name as a secret. It is then one for every other broker too.
  const ConfigsImage& configs = image.configs();
  if (configs.Find(config) != nullptr ? configs.HoldsSecret(config)
                                      : is_broker && AnyBrokerHoldsSecret(configs, config.name)) {
    return std::nullopt;
  }
  return ConfigKeyInfo{.name = config.name,
                       .type = v1::CONFIG_TYPE_STRING,
                       .documentation = "a setting that only the brokers interpret"};
}

}  // namespace kvorum
