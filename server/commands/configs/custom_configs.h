#pragma once

#include <optional>
#include <string_view>

#include "server/metadata/configs/config_keys.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Topics and brokers can have any config whose name starts with this. The controller stores it as
// plain text and gives it no meaning (metadata rule S10).
inline constexpr std::string_view kCustomConfigPrefix = "custom.";

// Returns the description of a custom config, which borrows `config.name`. Returns nullopt for
// other names, in a Kafka cluster, and if a broker stores that name as a secret.
std::optional<ConfigKeyInfo> FindCustomConfigKey(const MetadataImage& image,
                                                 const ConfigKey& config);

}  // namespace kvorum
