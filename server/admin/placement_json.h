#pragma once

#include "kvorum/v1/topic.pb.h"
#include "server/admin/json_object.h"

namespace kvorum {

// Adds the members that the web UI shows about the nodes of an exclusive topic.
void AddPlacement(const v1::TopicPlacement& placement, bool shows_racks, JsonObject& json);

// Adds the members that it shows about one of the topic's partitions.
void AddOwner(const v1::PartitionOwner& owner, JsonObject& json);

}  // namespace kvorum
