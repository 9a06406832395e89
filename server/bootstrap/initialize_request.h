#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// Validates `request`, and returns its voters by id.
absl::StatusOr<std::vector<InitialVoter>> VotersFrom(const v1::InitializeRequest& request);

// Returns the generation that every receiver of `request` derives from it.
uint64_t GenerationFrom(const v1::InitializeRequest& request,
                        const std::vector<InitialVoter>& voters);

// Fails unless `request` is the one that formatted the directory with `properties`.
absl::Status CompareWith(const MetaProperties& properties, const v1::InitializeRequest& request,
                         const std::vector<InitialVoter>& voters);

}  // namespace kvorum
