#include "server/commands/configs/custom_configs.h"

#include "server/metadata/common/request_checks.h"

namespace kvorum {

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
  // Earlier releases stored such a name as a secret. An override of a secret default is one too.
  const bool is_stored = image.configs().Find(config) != nullptr;
  if (image.configs().HoldsSecret(is_stored ? config : ConfigKey{config.type, {}, config.name})) {
    return std::nullopt;
  }
  return ConfigKeyInfo{.name = config.name,
                       .type = v1::CONFIG_TYPE_STRING,
                       .documentation = "a setting that only the brokers interpret"};
}

}  // namespace kvorum
