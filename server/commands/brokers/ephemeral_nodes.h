#pragma once

#include "kvorum/v1/broker.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// An ephemeral node's id follows from the offset of its registration and a hash of its incarnation
// id, so no counter outlives the nodes.
inline constexpr int32_t kEphemeralIdCount = 1'000'000'000;
inline constexpr BrokerId kFirstEphemeralId{1'000'000'000};

// Registers a node together with its lease (metadata rule X8). `record` has the request's validated
// fields. A repeated call returns the same registration.
absl::StatusOr<CommandResult<v1::RegisterBrokerResponse>> RegisterEphemeralNode(
    const CommandContext& context, const v1::RegisterBrokerRequest& request,
    v1::RegisterBrokerRecord record);

// Returns INVALID_REQUEST if `id` is registered as an ephemeral node.
absl::Status CheckNotEphemeral(const BrokersImage& brokers, BrokerId id);

}  // namespace kvorum
