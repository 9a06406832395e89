#pragma once

#include <cstdint>
#include <span>

#include "absl/status/status.h"
#include "server/commands/common/command.h"

namespace kvorum {

// These apply to each resource, whose description must fit into a gRPC message of 4 MiB.
inline constexpr int64_t kMaxCustomConfigs = 1'000;
inline constexpr int64_t kMaxCustomConfigBytes = int64_t{1} << 20;

// Returns LIMIT_EXCEEDED if `records`, which change the configs of `resource`, grow them or the
// configs of the cluster beyond a limit. The request's other resources are not counted, so the
// cluster can exceed its limit by one batch.
absl::Status CheckConfigSizes(const CommandContext& context, const v1::ConfigResource& resource,
                              std::span<const v1::MetadataRecord> records);

}  // namespace kvorum
