#include "server/controller/balance/balance_view.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <string_view>

#include "server/base/errors.h"
#include "server/commands/brokers/stop_check.h"
#include "server/commands/placement/replica_placement.h"
#include "server/commands/placement/served_topics.h"
#include "server/metadata/policies/topic_patterns.h"

namespace kvorum::controller {
namespace {

// A broker that was retired or healed stays registered, and must not block rebalances permanently.
constexpr Duration kEmptyBrokerTimeout = std::chrono::minutes(10);
// A full disk is relieved by this fraction of its size more than necessary, because logs grow.
constexpr double kReliefMargin = 0.01;
constexpr int64_t kMinMeteredBytes = 1
                                     << 20;  // a cluster with less has no writes worth waiting for

balance::Consent ToPlannerConsent(const v1::BalanceConsent& consent) {
  return {.by_count = consent.by_count(), .accepts_write_pause = consent.accept_write_pause()};
}

balance::Role PlannerRoleOf(const Broker& broker, const BrokersImage& brokers) {
  if (!broker.is_active() || broker.is_drained || brokers.IsStalled(broker.id)) {
    return balance::Role::kAbsent;
  }
  return MayGetReplicas(broker, brokers) ? balance::Role::kActive : balance::Role::kResting;
}

// Returns true if only repairs may move the replicas of `topic`, and nothing may change its
// leaders.
bool IsExcludedFromRebalance(const BalanceInput& input, const Topic& topic) {
  return MatchesAny(input.state.settings().excluded_topics().patterns(), *topic.name);
}

}  // namespace

BalanceView::BalanceView(const BalanceInput& input, const std::set<BrokerId>& lost,
                         BalanceMemory& memory)
    : disk_limit(SettingsOf(input.state).disk_limit_percent() / 100.0) {
  if (input.state.has_rebalance()) {
    cluster.rebalance = ToPlannerConsent(input.state.rebalance());
  }
  AddBrokers(input, lost, memory);
  AddPartitions(input);
  AddEligibleBrokers(*input.image);
  AddSizes(input, memory);
  AddRooms(input, memory);
  if (!input.state.rebalance().by_count()) {
    AddRates(input, memory);
  }
  for (const auto& [key, skip] : memory.skipped) {
    if (const int32_t index = IndexOf(key); index >= 0) {
      Hold(index, skip.reason);
    }
  }
  if (std::string premises = Premises(input.state); premises != memory.operation.premises) {
    memory.operation = {};
    memory.operation.premises = std::move(premises);
  }
  AddOperation(memory.operation);
}

void BalanceView::AddBrokers(const BalanceInput& input, const std::set<BrokerId>& lost,
                             const BalanceMemory& memory) {
  const BrokersImage& registered = input.image->brokers();
  std::map<BrokerId, balance::Broker> found;
  for (const auto& [id, load] : input.image->topics().loads) {
    found[id].role = balance::Role::kResting;
  }
  for (const auto& [id, broker] : registered.brokers) {
    found[id] = {.role = PlannerRoleOf(*broker, registered), .rack = broker->rack};
    if (const BrokerSizes* sizes = input.sizes.Find(id)) {
      found[id].capacity = sizes->capacity;
      found[id].is_elastic = sizes->is_elastic;
      if (sizes->capacity == 0 && found[id].role == balance::Role::kActive) {
        found[id].role = balance::Role::kResting;  // all its volumes are cordoned
      }
    }
  }
  for (const auto& [id, since] : memory.fenced_since) {
    if (input.now - since >= kEmptyBrokerTimeout &&
        input.image->topics().LoadOf(id).replicas == 0) {
      found[id].role = balance::Role::kResting;
    }
  }
  std::erase_if(found, [&](const auto& entry) {
    return ServesOnlyExclusiveTopics(*input.image, entry.first);
  });
  for (const BalanceMove& move : input.state.moves()) {
    for (const BrokerId id : AddedBy(move)) {
      if (!found.contains(id)) {
        found[id].role = balance::Role::kResting;
      }
    }
  }
  for (const BrokerId id : lost) {
    found[id].role = balance::Role::kLost;
  }
  for (const auto& removal : input.state.removals()) {
    balance::Broker& broker = found[BrokerId(removal.broker_id())];
    broker.role = balance::Role::kRemoving;
    broker.consent = ToPlannerConsent(removal.consent());
  }
  for (auto& [id, broker] : found) {
    brokers.push_back(id);
    cluster.brokers.push_back(std::move(broker));
  }
  loads.resize(brokers.size());
}

void BalanceView::AddPartitions(const BalanceInput& input) {
  const MinIsrLookup minimums(*input.image);
  std::map<PartitionKey, const BalanceMove*> moves;
  for (const BalanceMove& move : input.state.moves()) {
    if (FindMovingPartition(*input.image, move).has_value()) {
      moves[KeyOf(move)] = &move;
    }
  }
  std::map<Uuid, const v1::BalanceRecord::Factor*> factors;
  for (const auto& factor : input.state.factors()) {
    factors[ToTopicId(factor.topic_id())] = &factor;
  }
  cluster.partitions.reserve(input.image->topics().partition_count);
  for (const auto& [id, topic] : input.image->topics().by_id) {
    if (topic.is_exclusive) {
      continue;  // ShardManager assigns its partitions
    }
    balance::Partition common{.topic = static_cast<int32_t>(topics.size()),
                              .min_isr = minimums.Of(topic),
                              .is_excluded = IsExcludedFromRebalance(input, topic)};
    if (const auto factor = factors.find(id); factor != factors.end()) {
      common.factor = factor->second->replication_factor();
      common.consent = ToPlannerConsent(factor->second->consent());
    }
    topics.push_back(&topic);
    const int32_t first = first_partition[id] = static_cast<int32_t>(cluster.partitions.size());
    const absl::Status known = minimums.CheckKnown(topic);
    for (const auto& [index, partition] : topic.partitions) {
      const auto move = moves.find({id, index});
      AddPartition(partition, move == moves.end() ? nullptr : move->second, common);
      if (partition.leader == kNoLeader) {
        Hold(first + index, "it has no leader; start one of its brokers");
      } else if (!known.ok()) {
        Hold(first + index, MessageOf(known));
      }
    }
  }
}

void BalanceView::AddEligibleBrokers(const MetadataImage& image) {
  std::vector<int32_t> unrestricted;
  std::map<std::string_view, std::vector<int32_t>> by_topic;
  for (int32_t index = 0; index < std::ssize(brokers); ++index) {
    const Broker* broker = image.brokers().Find(brokers[index]);
    if (broker == nullptr || ServesAllReplicatedTopics(image, *broker)) {
      unrestricted.push_back(index);
      continue;
    }
    for (const std::string& name : broker->topics) {
      if (ServesReplicatedTopic(image, *broker, name)) {
        by_topic[name].push_back(index);
      }
    }
  }
  if (unrestricted.size() == brokers.size()) {
    return;
  }
  for (int32_t topic = 0; topic < std::ssize(topics); ++topic) {
    std::ranges::set_union(unrestricted, by_topic[*topics[topic]->name],
                           std::back_inserter(cluster.eligible_brokers[topic]));
  }
}

void BalanceView::AddPartition(const Partition& partition, const BalanceMove* move,
                               balance::Partition planned) {
  const BrokerList target =
      move != nullptr ? ToBrokers(move->target()) : Without(partition.replicas, partition.removing);
  const BrokerList adding = move != nullptr ? AddedBy(*move) : partition.adding;
  planned.replicas = ToIndexes(target);
  planned.in_sync = ToIndexes(Filter(
      target, [&](BrokerId id) { return Contains(partition.isr, id) || Contains(adding, id); }));
  planned.pinned = ToIndexes(adding);
  if (partition.leader != kNoLeader) {
    planned.leader = ToIndexes({partition.leader}).front();
  }
  if (move != nullptr || partition.is_reassigning()) {
    planned.is_excluded =
        planned.is_excluded || move == nullptr || IsManual(*move);  // an operator's move
    moving[static_cast<int32_t>(cluster.partitions.size())] = {
        .leader = partition.leader,
        .adding = Without(adding, partition.isr),
        .removing = Without(partition.replicas, target),
        .followers = static_cast<int>(Without(partition.isr, {partition.leader}).size())};
  }
  const balance::Replicas current = ToIndexes(Without(partition.replicas, partition.adding));
  for (const int32_t broker : current) {
    ++loads[broker].replicas;
    loads[broker].leaders += broker == current.front() ? 1 : 0;
  }
  leaders.push_back(partition.leader);
  cluster.partitions.push_back(std::move(planned));
}

template <typename Visitor>
void BalanceView::VisitLogs(const BrokerSizes& sizes, const Visitor& visit) const {
  for (const auto& topic : sizes.report.topics()) {
    const auto first = first_partition.find(ToTopicId(topic.topic_id()));
    if (first == first_partition.end()) {
      continue;
    }
    const int32_t count = topics[cluster.partitions[first->second].topic]->partition_count();
    for (int i = 0; i < topic.bytes_size(); ++i) {
      if (const int32_t index = topic.partition_indexes(i); index >= 0 && index < count) {
        visit(first->second + index, topic.bytes(i), topic);
      }
    }
  }
}

void BalanceView::AddSizes(const BalanceInput& input, const BalanceMemory& memory) {
  for (size_t broker = 0; broker < brokers.size(); ++broker) {
    const BrokerId id = brokers[broker];
    const BrokerSizes* sizes = input.sizes.Find(id);
    if (sizes == nullptr) {
      continue;
    }
    loads[broker].bytes = sizes->log_bytes;
    VisitLogs(*sizes, [&](int32_t index, int64_t bytes, const auto& topic) {
      const auto move = moving.find(index);
      if (move == moving.end() || !Contains(move->second.adding, id)) {
        cluster.partitions[index].bytes = std::max(cluster.partitions[index].bytes, bytes);
        return;
      }
      move->second.copied[id] = bytes;
      if (topic.has_volume()) {
        move->second.volumes[id] = topic.volume();
      }
    });
    for (const auto& end : sizes->report.end_offsets()) {
      const auto move = moving.find(IndexOf({ToTopicId(end.topic_id()), end.partition_index()}));
      if (move != moving.end()) {
        move->second.end_offsets[id] = end.offset();
      }
    }
  }
  for (const auto& [key, progress] : memory.progress) {
    if (const int32_t index = IndexOf(key); index >= 0 && !moving.contains(index)) {
      cluster.partitions[index].bytes = std::max(cluster.partitions[index].bytes, progress.bytes);
    }
  }
}

// A report can predate a move, so each broker is charged the full size of its replicas, less the
// bytes that it has reported for them.
void BalanceView::AddRooms(const BalanceInput& input, const BalanceMemory& memory) {
  std::vector<bool> has_moved(cluster.partitions.size());
  for (const auto& [key, progress] : memory.progress) {
    if (const int32_t index = IndexOf(key); index >= 0) {
      has_moved[index] = true;
    }
  }
  for (const auto& [index, move] : moving) {
    has_moved[index] = true;
  }
  const auto charge = [&](int32_t broker, int32_t index, int64_t bytes) {
    cluster.brokers[broker].room -= bytes;
    if (has_moved[index]) {
      incoming[brokers[broker]] += bytes;
    }
  };
  int64_t typical_bytes = 1;
  for (int32_t index = 0; index < std::ssize(leaders); ++index) {
    const int64_t bytes = std::max<int64_t>(cluster.partitions[index].bytes, 0);
    typical_bytes += bytes / std::ssize(leaders);
    for (const int32_t broker : cluster.partitions[index].replicas) {
      charge(broker, index, bytes);
    }
  }
  for (int32_t broker = 0; broker < std::ssize(brokers); ++broker) {
    const BrokerSizes* sizes = input.sizes.Find(brokers[broker]);
    if (sizes == nullptr) {
      continue;
    }
    balance::Broker& planned = cluster.brokers[broker];
    planned.room += sizes->Room(disk_limit, typical_bytes);
    planned.room_for_one = sizes->RoomForNextLog(disk_limit, 0);
    VisitLogs(*sizes, [&](int32_t index, int64_t bytes, const auto& /*topic*/) {
      charge(broker, index, balance::Has(cluster.partitions[index].replicas, broker) ? -bytes : 0);
    });
    if (cluster.rebalance.has_value() && !cluster.rebalance->by_count) {
      AddFullDisks(*sizes, broker);
    }
    if (!planned.full_disks.empty() && memory.last_departure.contains(brokers[broker])) {
      planned.full_disks.clear();
      deleting.insert(brokers[broker]);
    }
  }
}

void BalanceView::AddFullDisks(const BrokerSizes& sizes, int32_t broker) {
  for (int i = 0; i < sizes.report.volumes_size(); ++i) {
    if (RoomOn(sizes.report.volumes(i), disk_limit) >= 0) {
      continue;
    }
    balance::FullDisk& disk = cluster.brokers[broker].full_disks.emplace_back();
    disk.excess = -RoomOn(sizes.report.volumes(i), disk_limit - kReliefMargin);
    VisitLogs(sizes, [&](int32_t index, int64_t /*bytes*/, const auto& topic) {
      // A stray log neither moves nor frees any space.
      if ((!topic.has_volume() || topic.volume() == i) &&
          (balance::Has(cluster.partitions[index].replicas, broker) || moving.contains(index))) {
        disk.partitions.push_back(index);
      }
    });
  }
}

void BalanceView::AddRates(const BalanceInput& input, BalanceMemory& memory) {
  const auto meters = std::make_shared<BalanceMemory::Meters>();
  std::vector<WriteMeter*> by_index;
  for (const Topic* topic : topics) {
    std::vector<WriteMeter>& of_topic = (*meters)[topic->id];
    if (memory.meters != nullptr && memory.meters->contains(topic->id)) {
      of_topic = memory.meters->at(topic->id);
    }
    of_topic.resize(topic->partition_count());
    for (WriteMeter& meter : of_topic) {
      by_index.push_back(&meter);
    }
  }
  double observed_bytes = 0;
  int64_t observed = 0;
  int64_t unmeasured = 0;
  for (const BrokerId id : brokers) {
    if (const BrokerSizes* sizes = input.sizes.Find(id)) {
      VisitLogs(*sizes, [&](int32_t index, int64_t bytes, const auto& /*topic*/) {
        if (leaders[index] == id) {
          by_index[index]->Observe(id, input.sizes.ReceivedAt(id), bytes);
          observed_bytes += static_cast<double>(bytes);
          ++observed;
          unmeasured += by_index[index]->is_current() ? 0 : 1;
        }
      });
    }
  }
  // A few partitions may lack a rate, so that a stream of new topics delays nothing.
  awaits_rates = observed_bytes >= kMinMeteredBytes && unmeasured * 100 > observed;
  for (size_t index = 0; index < by_index.size(); ++index) {
    balance::Partition& partition = cluster.partitions[index];
    partition.write_rate = by_index[index]->rate();
    loads[partition.replicas.front()].write_rate += partition.write_rate;
  }
  memory.meters = meters;
}

std::string BalanceView::Premises(const v1::BalanceRecord& state) const {
  v1::BalanceRecord goals;
  goals.set_paused(state.paused());
  *goals.mutable_removals() = state.removals();
  *goals.mutable_factors() = state.factors();
  *goals.mutable_rebalance() = state.rebalance();
  *goals.mutable_settings()->mutable_excluded_topics() = state.settings().excluded_topics();
  std::string premises =
      fmt::format("{} {} {}", goals.SerializeAsString(), state.has_rebalance(), disk_limit);
  for (size_t i = 0; i < brokers.size(); ++i) {
    // A rebalance keeps its plan while brokers restart. Another plan for repairs copies no more.
    const balance::Broker& broker = cluster.brokers[i];
    const bool is_rebalanced = state.has_rebalance() && broker.role <= balance::Role::kAbsent;
    premises += fmt::format(" {} {} {} {}", brokers[i], broker.rack,
                            is_rebalanced ? 0 : static_cast<int>(broker.role),
                            state.has_rebalance() || broker.capacity > 0);
  }
  std::set<std::vector<int32_t>> services;
  for (const auto& [topic, eligible] : cluster.eligible_brokers) {
    services.insert(eligible);
  }
  for (const std::vector<int32_t>& eligible : services) {
    premises += fmt::format(" ({})", fmt::join(eligible, " "));
  }
  return premises;
}

void BalanceView::AddOperation(const BalanceMemory::Operation& operation) {
  cluster.leader_work = operation.leader_work;
  for (const auto& [key, arrived] : operation.arrived) {
    if (const int32_t index = IndexOf(key); index >= 0) {
      cluster.partitions[index].pinned = ToIndexes(arrived);
    }
  }
  cluster.resumes = operation.plan != nullptr;
  if (!cluster.resumes) {
    return;
  }
  for (const auto& [key, route] : operation.plan->routes) {
    if (const int32_t index = IndexOf(key); index >= 0) {
      balance::Partition& partition = cluster.partitions[index];
      if (const BrokerList ids = ToIds(partition.replicas);
          ids == route.current || ids == route.next) {
        partition.intended = ToIndexes(route.last);
      }
    }
  }
}

void BalanceView::Hold(int32_t index, std::string reason) {
  cluster.partitions[index].is_held = true;
  held[index] = std::move(reason);
}

int32_t BalanceView::IndexOf(const PartitionKey& key) const {
  const auto first = first_partition.find(key.topic_id);
  if (first == first_partition.end() || key.index < 0) {
    return -1;
  }
  const auto next = std::next(first);
  const int64_t end = next == first_partition.end() ? std::ssize(leaders) : next->second;
  return key.index < end - first->second ? first->second + key.index : -1;
}

PartitionKey BalanceView::KeyAt(int32_t index) const {
  const Uuid& id = topics[cluster.partitions[index].topic]->id;
  return {id, index - first_partition.at(id)};
}

const std::string& BalanceView::TopicNameAt(int32_t index) const {
  return *topics[cluster.partitions[index].topic]->name;
}

balance::Replicas BalanceView::ToIndexes(const BrokerList& ids) const {
  balance::Replicas indexes;
  for (const BrokerId id : ids) {
    if (const auto at = std::lower_bound(brokers.begin(), brokers.end(), id);
        at != brokers.end() && *at == id) {
      indexes.push_back(static_cast<int32_t>(at - brokers.begin()));
    }
  }
  return indexes;
}

BrokerList BalanceView::ToIds(const balance::Replicas& replicas) const {
  BrokerList ids;
  for (const int32_t index : replicas) {
    ids.push_back(brokers[index]);
  }
  return ids;
}

int64_t BalanceView::Remaining(int32_t index, BrokerId broker) const {
  const std::map<BrokerId, int64_t>& copied = moving.at(index).copied;
  const auto found = copied.find(broker);
  return std::max<int64_t>(
      0, cluster.partitions[index].bytes - (found == copied.end() ? 0 : found->second));
}

}  // namespace kvorum::controller
