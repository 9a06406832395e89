#pragma once

#include <google/protobuf/duration.pb.h>

#include "absl/status/statusor.h"
#include "server/commands/common/command.h"

namespace kvorum {

inline constexpr int kMaxTopicsPerLease = 100;
// With this limit, the changes of one call fit into the private part of a batch.
inline constexpr int kMaxClaimsPerLease = 50'000;

// Validates the terms of a lease, and returns its record without the broker.
absl::StatusOr<v1::LeaseRecord> PlanLease(
    const CommandContext& context, const google::protobuf::RepeatedPtrField<std::string>& topics,
    const google::protobuf::Duration& duration, Duration longest, double capacity);

bool Serves(const v1::LeaseRecord& lease, const Topic& topic);

// Returns the capacity that counts for the nodes of `topic` that have stated none.
double DefaultCapacity(const MetadataImage& image, const Topic& topic);

// Returns the registration that `lease` belongs to, or null if that has ended.
const Broker* FindHolder(const MetadataImage& image, const v1::LeaseRecord& lease);

// Returns the name that operators see for a node, which is "broker ID" if it has none.
std::string NameOfNode(const MetadataImage& image, BrokerId id);

}  // namespace kvorum
