#include "server/commands/configs/config_sizes.h"

#include <fmt/format.h>

#include <string_view>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/configs/config_conflicts.h"
#include "server/commands/configs/custom_configs.h"

namespace kvorum {
namespace {

struct Size {
  int64_t bytes = 0;
  int64_t custom_count = 0;
  int64_t custom_bytes = 0;

  void Add(const v1::ConfigRecord& config, int64_t times) {
    bytes += times * BytesOf(config);
    if (config.name().starts_with(kCustomConfigPrefix) && !config.has_secret()) {
      custom_count += times;
      custom_bytes += times * BytesOf(config);
    }
  }
};

absl::Status CheckGrowth(std::string_view what, int64_t current, int64_t growth, int64_t limit) {
  if (growth <= 0 || current + growth <= limit) {
    return absl::OkStatus();
  }
  return MakeError(ErrorReason::LIMIT_EXCEEDED,
                   fmt::format("there would be {} {}; the limit is {}, delete some first",
                               current + growth, what, limit));
}

}  // namespace

absl::Status CheckConfigSizes(const CommandContext& context, const v1::ConfigResource& resource,
                              std::span<const v1::MetadataRecord> records) {
  const ConfigsImage& image = context.image.configs();
  Size growth;
  for (const v1::MetadataRecord& record : records) {
    const ConfigKey key{
        .type = resource.type(),
        .resource = resource.name(),
        .name = record.has_config() ? record.config().name() : record.remove_config().name()};
    if (const auto* replaced = image.configs.Find(key)) {
      growth.Add(**replaced, -1);
    }
    if (record.has_config()) {
      growth.Add(record.config(), 1);
    }
  }
  Size current;
  for (const v1::ConfigRecord* stored : StoredConfigsOf(image, resource)) {
    current.Add(*stored, 1);
  }
  KVORUM_RETURN_IF_ERROR(CheckGrowth("custom configs on this resource", current.custom_count,
                                     growth.custom_count, kMaxCustomConfigs));
  KVORUM_RETURN_IF_ERROR(CheckGrowth("bytes of custom configs on this resource",
                                     current.custom_bytes, growth.custom_bytes,
                                     kMaxCustomConfigBytes));
  return CheckGrowth("bytes of configs in the cluster", image.bytes, growth.bytes,
                     context.limits.max_config_bytes);
}

}  // namespace kvorum
