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
  // The new value of each key in the request, or nullopt if it is deleted.
  std::map<std::string_view, std::optional<std::string>> changes;
  // If true, a rule is also checked when the request deletes one of its configs.
  bool checks_deletions = false;
  const StaticConfigs* static_configs = nullptr;

  // Returns the effective value: the resource's own, else the cluster-wide one, else that of the
  // controller's file, else the default.
  std::string_view ValueOf(std::string_view name) const;
  int64_t NumberOf(std::string_view name) const;
  // Returns true if the rules about this key must be checked.
  bool Touches(std::string_view name) const;
};

// Returns INVALID_CONFIG if two configs conflict and the request sets one of them. Other conflicts
// are tolerated, because they may have been stored before this check existed.
absl::Status CheckConfigsAgree(const PlannedConfigs& configs);

}  // namespace kvorum
