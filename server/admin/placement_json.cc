#include "server/admin/placement_json.h"

#include <string>
#include <vector>

#include "client/common/health/data_plane_health.h"

namespace kvorum {

void AddPlacement(const v1::TopicPlacement& placement, bool shows_racks, JsonObject& json) {
  std::vector<JsonObject> nodes;
  for (const v1::TopicPlacement::Node& node : placement.nodes()) {
    nodes.emplace_back()
        .Number("brokerId", node.broker_id())
        .String("name", node.name())
        .String("rack", shows_racks ? node.rack() : "")
        .Real("capacity", node.capacity())
        .Number("partitionCount", node.partition_count())
        .Number("standbyCount", node.standby_count())
        .Real("load", node.load())
        .Real("use", node.use());
  }
  std::vector<JsonObject> hottest;
  for (const v1::TopicPlacement::HotPartition& partition : placement.hottest()) {
    hottest.emplace_back()
        .Number("partitionIndex", partition.partition_index())
        .Real("load", partition.load())
        .String("nodeName", partition.node_name());
  }
  std::vector<JsonObject> moves;
  for (const v1::TopicPlacement::Move& move : placement.moves()) {
    moves.emplace_back()
        .Number("timeMs", move.time_ms())
        .Number("partitionIndex", move.partition_index())
        .String("fromName", move.from_name())
        .String("toName", move.to_name())
        .String("cause", move.cause());
  }
  json.Bool("levelsByLoad", placement.levels_by_load())
      .Bool("hasStandbys", placement.has_standbys())
      .Number("nodeCount", placement.node_count())
      .Objects("nodes", nodes)
      .Objects("hottest", hottest)
      .Objects("moves", moves);
}

void AddOwner(const v1::PartitionOwner& owner, JsonObject& json) {
  json.Number("ownerId", owner.broker_id())
      .String("ownerName", owner.name())
      .String("ownerState", health::OwnerStateText(owner.state()))
      .String("token", owner.token() == 0 ? "" : std::to_string(owner.token()))
      .Number("grantedMs", owner.granted_ms())
      .String("nextOwnerName", owner.next_name())
      .String("standbyName", owner.standby_name())
      .Bool("isStandbyPrepared", owner.is_standby_prepared());
  if (owner.has_load()) {
    json.Real("load", owner.load());
  }
}

}  // namespace kvorum
