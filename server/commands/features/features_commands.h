#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/feature.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

inline constexpr int kMaxFeaturesPerRequest = 100;  // also of one broker's registration
inline constexpr size_t kMaxFeatureNameBytes = 249;
inline constexpr int32_t kMaxFeatureLevel = 32'767;  // Kafka's: signed 16 bits

// All or nothing: a refused item refuses all. INVALID_UPDATE_VERSION for an unknown feature, a
// level out of range, an unmet dependency, or a downgrade that is not asked for or loses metadata.
absl::StatusOr<CommandResult<v1::UpdateFeaturesResponse>> Execute(
    const CommandContext& context, const v1::UpdateFeaturesRequest& request);

// Finalized levels and what the brokers support, by name.
absl::StatusOr<v1::DescribeFeaturesResponse> Query(const QueryContext& context,
                                                   const v1::DescribeFeaturesRequest& request);

using SupportedFeatures = google::protobuf::RepeatedPtrField<v1::SupportedFeature>;

// OK if what a broker says it supports is sound. Else INVALID_REQUEST.
absl::Status ValidateSupportedFeatures(const SupportedFeatures& features);

// OK if a broker that supports `features` can work at the finalized levels. Else
// UNSUPPORTED_VERSION. A broker that says nothing of metadata.version is not asked about it.
absl::Status CheckSupportsFinalized(const FeaturesImage& image, const SupportedFeatures& features);

// Returns why `broker` must stay fenced if it has registered a highest metadata.version below
// `level`, or else an empty string. Only an automatic raise leaves such a registration behind.
std::string ExplainOutdatedBroker(const Broker& broker, int32_t level);

// Returns the records that set metadata.version without any check.
std::vector<v1::MetadataRecord> BootstrapRecords(int32_t metadata_level);

inline bool MayGrow(const v1::UpdateFeaturesRequest&, const MetadataImage&) { return false; }

// They name nothing that takes a right of its own (access/required_permissions.h).
inline void AppendPermissions(const v1::UpdateFeaturesRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DescribeFeaturesRequest&, RequiredPermissions&) {}

}  // namespace kvorum
