#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/commands/common/command.h"
#include "server/commands/configs/config_conflicts.h"

namespace kvorum {

// Collects the records that change the configs of one resource.
class ResourcePlan {
 public:
  ResourcePlan(const CommandContext& context, const v1::ConfigResource& resource)
      : context_(context),
        image_(context.image),
        resource_(resource),
        is_kafka_(context.image.kafka().is_enabled()),
        planned_{.image = context.image.configs(),
                 .resource = resource,
                 .changes = {},
                 .checks_deletions = is_kafka_,
                 .static_configs = context.policy.static_configs.get()} {}

  // `name` is the name in `operation`, and must outlive the plan.
  absl::Status Add(std::string_view name, const v1::AlterConfigsRequest::Operation& operation);

  // Deletes every stored config that no operation has named.
  absl::Status DeleteOthers();

  // Checks the rules that relate several configs, and returns the records.
  absl::StatusOr<std::vector<v1::MetadataRecord>> Finish();

  bool is_empty() const { return planned_.changes.empty(); }

 private:
  ConfigKey KeyFor(std::string_view name) const {
    return {resource_.type(), resource_.name(), name};
  }
  bool HoldsSecret(std::string_view name) const {
    return image_.configs().HoldsSecret(KeyFor(name));
  }

  // Returns the stored value, even a secret one, or null.
  const std::string* Current(std::string_view name) const;

  void Change(std::string_view name, std::optional<std::string> value);

  const CommandContext& context_;
  const MetadataImage& image_;
  const v1::ConfigResource& resource_;
  const bool is_kafka_;
  PlannedConfigs planned_;
  std::vector<v1::MetadataRecord> records_;
};

}  // namespace kvorum
