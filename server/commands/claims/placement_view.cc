#include "server/commands/claims/placement_view.h"

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "server/commands/brokers/leases.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/parking.h"
#include "server/commands/claims/topic_settings.h"

namespace kvorum {
namespace {

using PlacedNode = v1::TopicPlacement::Node;
using PlacedNodes = std::map<BrokerEpoch, PlacedNode>;

constexpr size_t kMaxPlacedNodes = 100;
constexpr size_t kMaxHotPartitions = 10;

PlacedNodes FindPlacedNodes(const MetadataImage& image, const Topic& topic) {
  PlacedNodes nodes;
  for (const auto& [epoch, lease] : image.claims().leases) {
    if (const Broker* broker = Serves(*lease, topic) ? FindHolder(image, *lease) : nullptr) {
      PlacedNode& node = nodes[epoch];
      node.set_broker_id(broker->id.value());
      node.set_name(NameOfNode(image, broker->id));
      node.set_rack(broker->rack);
      node.set_capacity(lease->capacity());
    }
  }
  return nodes;
}

void SetUses(bool by_load, double default_capacity, PlacedNodes& nodes) {
  const auto capacity = [default_capacity](const PlacedNode& node) {
    return node.capacity() > 0 ? node.capacity() : default_capacity;
  };
  const auto amount = [by_load](const PlacedNode& node) {
    return by_load ? node.load() : node.partition_count();
  };
  double total_amount = 0;
  double total_capacity = 0;
  for (const auto& [epoch, node] : nodes) {
    total_amount += amount(node);
    total_capacity += capacity(node);
  }
  for (auto& [epoch, node] : nodes) {
    node.set_use(total_amount > 0 ? amount(node) / total_amount * total_capacity / capacity(node)
                                  : 0);
  }
}

void AddHottest(std::vector<std::pair<const Claim*, double>> loads, const PlacedNodes& nodes,
                v1::TopicPlacement& placement) {
  std::ranges::stable_sort(loads, std::greater<>(), [](const auto& load) { return load.second; });
  loads.resize(std::min(loads.size(), kMaxHotPartitions));
  for (const auto& [claim, load] : loads) {
    v1::TopicPlacement::HotPartition& hot = *placement.add_hottest();
    hot.set_partition_index(claim->partition);
    hot.set_load(load);
    hot.set_node_name(nodes.at(claim->lease).name());
  }
}

void AddBusiest(const PlacedNodes& nodes, v1::TopicPlacement& placement) {
  std::vector<const PlacedNode*> sorted;
  for (const auto& [epoch, node] : nodes) {
    sorted.push_back(&node);
  }
  std::ranges::stable_sort(sorted, std::greater<>(), &PlacedNode::use);
  for (const PlacedNode* node : std::span(sorted).first(std::min(sorted.size(), kMaxPlacedNodes))) {
    *placement.add_nodes() = *node;
  }
  placement.set_node_count(static_cast<int32_t>(nodes.size()));
}

}  // namespace

v1::PartitionOwner DescribeOwner(const MetadataImage& image, const ShardReports& reports,
                                 const Topic& topic, int32_t index) {
  using v1::PartitionOwner;
  const Partition partition = topic.partitions.Find(index).value();
  const Claim* claim = image.claims().Find(*topic.name, index);
  PartitionOwner owner;
  BrokerId id = partition.leader;
  if (claim != nullptr && claim->topic_id == topic.id) {
    id = BrokerId(image.claims().FindLease(claim->lease)->broker_id());
    owner.set_state(
        reports.StateAt(claim->lease, {topic.id, index}).value_or(PartitionOwner::STATE_CLAIMED));
    owner.set_token(claim->token);
    owner.set_granted_ms(claim->token / 1'000);  // metadata rule K5
    if (const std::optional<double> load = reports.LoadOf(*claim)) {
      owner.set_load(*load);
    }
  } else if (const Broker* leader = image.brokers().Find(id)) {
    const bool is_full =
        reports.StateAt(leader->epoch, {topic.id, index}) == PartitionOwner::STATE_OVER_LIMIT;
    owner.set_state(is_full ? PartitionOwner::STATE_OVER_LIMIT : PartitionOwner::STATE_WAITING);
  } else if (ParkedPartitions(image, topic).contains(index)) {
    owner.set_state(PartitionOwner::STATE_PARKED);
  } else {
    owner.set_state(reports.StateWithoutNode({topic.id, index}));
  }
  owner.set_broker_id(id.value());
  owner.set_name(id == kNoLeader ? "" : NameOfNode(image, id));
  if (const BrokerId next = PlannedOwner(partition); next != id && next != kNoOwner) {
    owner.set_next_name(NameOfNode(image, next));
  }
  const std::optional<BrokerEpoch> standby = reports.StandbyOf({topic.id, index});
  const v1::LeaseRecord* lease = standby ? image.claims().FindLease(*standby) : nullptr;
  if (lease != nullptr && lease->broker_id() != id.value()) {
    owner.set_standby_name(NameOfNode(image, BrokerId(lease->broker_id())));
    owner.set_is_standby_prepared(reports.HasPreparedStandby({topic.id, index}));
  }
  return owner;
}

v1::TopicPlacement DescribePlacement(const MetadataImage& image, const ShardReports& reports,
                                     const Topic& topic) {
  PlacedNodes nodes = FindPlacedNodes(image, topic);
  for (auto& [epoch, node] : nodes) {
    node.set_has_witness(reports.HasWitness(epoch));
  }
  std::vector<std::pair<const Claim*, double>> loads;
  for (int32_t index = 0; index < topic.partition_count(); ++index) {
    const Claim* claim = image.claims().Find(*topic.name, index);
    if (claim != nullptr && claim->topic_id == topic.id && nodes.contains(claim->lease)) {
      PlacedNode& owner = nodes.at(claim->lease);
      owner.set_partition_count(owner.partition_count() + 1);
      if (const double load = reports.LoadOf(*claim).value_or(0); load > 0) {
        owner.set_load(owner.load() + load);
        loads.emplace_back(claim, load);
      }
    }
    const std::optional<BrokerEpoch> standby = reports.StandbyOf({topic.id, index});
    if (standby.has_value() && nodes.contains(*standby)) {
      PlacedNode& node = nodes.at(*standby);
      node.set_standby_count(node.standby_count() + 1);
    }
  }
  const TopicSettings settings = TopicSettings::Of(image, topic);
  SetUses(settings.levels_by_load && !loads.empty(), DefaultCapacity(image, topic), nodes);
  v1::TopicPlacement placement;
  placement.set_levels_by_load(settings.levels_by_load);
  placement.set_has_standbys(settings.has_standbys);
  AddBusiest(nodes, placement);
  AddHottest(std::move(loads), nodes, placement);
  for (v1::TopicPlacement::Move& move : reports.MovesOf(topic.id)) {
    *placement.add_moves() = std::move(move);
  }
  return placement;
}

}  // namespace kvorum
