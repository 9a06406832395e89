#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "kvorum/v1/broker.pb.h"
#include "server/metadata/metadata_image.h"

// Decides which brokers serve which replicated topics (metadata rule B17).
namespace kvorum {

inline constexpr int kMaxServedTopics = 10'000;
inline constexpr size_t kMaxNodeNameBytes = 255;

// Returns INVALID_REGISTRATION if the topics or the name exceed their limits.
absl::Status CheckServedTopics(const v1::RegisterBrokerRequest& request);

// Returns true if `broker` names no topics and has no lease.
bool ServesAllReplicatedTopics(const MetadataImage& image, const Broker& broker);

// Returns true if the controller may choose `broker` for a replica of the replicated topic `name`.
bool ServesReplicatedTopic(const MetadataImage& image, const Broker& broker, std::string_view name);

// Returns the brokers that serve the replicated topic `name`, as the input of a placement. Fails
// with INVALID_REPLICATION_FACTOR if all registered brokers belong to other services.
absl::StatusOr<BrokersImage> BrokersServing(const MetadataImage& image, std::string_view name);

// Returns true if `id` stands for no stored data, because it serves only exclusive topics.
bool ServesOnlyExclusiveTopics(const MetadataImage& image, BrokerId id);

}  // namespace kvorum
