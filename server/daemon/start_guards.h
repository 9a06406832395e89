#pragma once

#include "absl/status/status.h"
#include "server/config/server_config.h"
#include "storage/datadir/meta_properties.h"
#include "storage/storage.h"

namespace kvorum {

// Fails if the settings would cut this controller off from its cluster, or expose a tenant that has
// a credential. Call it before anything listens. The error names the settings to add.
absl::Status CheckSettingsFitData(const ServerConfig& config, const MetaProperties& properties,
                                  Storage& storage, const RecoveredState& state);

}  // namespace kvorum
