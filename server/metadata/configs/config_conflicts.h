#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/config.pb.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/configs/configs_image.h"

namespace kvorum {

// Returns the configs that are set on `resource`, by name. They live as long as `image`.
std::vector<const v1::ConfigRecord*> StoredConfigsOf(const ConfigsImage& image,
                                                     const v1::ConfigResource& resource);

// The configs of one resource as a request leaves them. Borrows the image.
struct PlannedConfigs {
  const ConfigsImage& image;
  const v1::ConfigResource& resource;
  // What the request says of each key; nullopt: not set any more.
  std::map<std::string_view, std::optional<std::string>> changes;
  // If true, a rule is also checked when the request deletes one of its configs.
  bool checks_deletions = false;

  // What is in effect: the resource's own, that of all brokers, the static default.
  std::string_view ValueOf(std::string_view name) const;
  int64_t NumberOf(std::string_view name) const;
  // Returns true if the rules about this key must be checked.
  bool Touches(std::string_view name) const;
};

// INVALID_CONFIG if two configs say what can't both be, and the request sets one of them: others
// may be stored so since before this was checked.
absl::Status CheckConfigsAgree(const PlannedConfigs& configs);

}  // namespace kvorum
