#include "server/controller/balance_view.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/errors.h"
#include "server/metadata/balance/stop_check.h"
#include "server/metadata/topics/replica_placement.h"

namespace kvorum::controller {
namespace {

balance::Consent ToPlannerConsent(const v1::BalanceConsent& consent) {
  return {.by_count = consent.by_count(), .accepts_write_pause = consent.accept_write_pause()};
}

// Returns why the failure of the `down` brokers is too large to heal, or an empty string. It may be
// a network partition, and the surviving disks may not hold the copies.
std::string WhyHealingWaits(const MetadataImage& image, const std::set<BrokerId>& down) {
  std::map<std::string_view, std::pair<int, int>> racks;  // (brokers, those that are down)
  size_t count = down.size();
  for (const auto& [id, broker] : image.brokers().brokers) {
    const bool is_down = down.contains(id);
    if (is_down || !broker->is_fenced) {
      count += is_down ? 0 : 1;
      ++racks[broker->rack].first;
      racks[broker->rack].second += is_down ? 1 : 0;
    }
  }
  for (const auto& [rack, counts] : racks) {
    if (!rack.empty() && counts.first > 1 && counts.first == counts.second) {
      return fmt::format("all brokers of rack {} are down", rack);
    }
  }
  return down.size() > 1 && down.size() * 10 > count
             ? fmt::format("{} of {} brokers are down", down.size(), count)
             : "";
}

}  // namespace

void AddStatusLine(google::protobuf::RepeatedPtrField<std::string>& lines, std::string line) {
  if (lines.size() < kMaxStatusLines) {
    lines.Add(std::move(line));
  }
}

std::set<BrokerId> FindLostBrokers(const BalanceInput& input, BalanceRound& round) {
  const MetadataImage& image = *input.image;
  const std::chrono::milliseconds delay(input.state.settings().heal_after_ms());
  const std::map<BrokerId, TimePoint> earlier = std::exchange(round.memory.last_alive, {});
  std::set<BrokerId> down;
  std::set<BrokerId> lost;
  for (const auto& [id, load] : image.topics().loads) {
    const Broker* broker = image.brokers().Find(id);
    if (delay.count() == 0 || (broker != nullptr && !broker->is_fenced)) {
      continue;
    }
    down.insert(id);
    TimePoint alive = earlier.contains(id) ? earlier.at(id) : input.now;
    if (const auto age = input.heartbeat_ages.find(id); age != input.heartbeat_ages.end()) {
      alive = std::max(alive, input.now - age->second);
    }
    round.memory.last_alive[id] = alive;
    if (image.brokers().removing.contains(id)) {
      continue;
    }
    if (broker != nullptr && broker->is_drained) {
      AddStatusLine(*round.status.mutable_notes(),
                    fmt::format("Broker {} is down, but is not healed because it is drained.", id));
    } else if (broker == nullptr || input.now - alive >= delay) {
      lost.insert(id);
    } else {
      AddStatusLine(*round.status.mutable_notes(),
                    fmt::format("Broker {} is down. Healing starts after {} s without a heartbeat.",
                                id, delay.count() / 1000));
    }
  }
  if (const std::string why = WhyHealingWaits(image, down); !lost.empty() && !why.empty()) {
    AddStatusLine(*round.status.mutable_problems(),
                  fmt::format("Healing waits because {}. Restart them, or move their replicas "
                              "with `kvorumctl broker remove`.",
                              why));
    lost.clear();
  }
  return lost;
}

BalanceView::BalanceView(const BalanceInput& input, const BalanceMemory& memory,
                         const std::set<BrokerId>& lost) {
  cluster.disk_limit = SettingsOf(input.state).disk_limit_percent() / 100.0;
  if (input.state.has_rebalance()) {
    cluster.rebalance = ToPlannerConsent(input.state.rebalance());
  }
  AddBrokers(input, lost);
  AddPartitions(input);
  AddSizes(input, memory);
  for (const auto& [key, skip] : memory.skipped) {
    if (const int32_t index = IndexOf(key); index >= 0) {
      Hold(index, skip.reason);
    }
  }
  for (const auto& [key, arrived] : memory.arrived) {
    if (const int32_t index = IndexOf(key); index >= 0) {
      cluster.partitions[index].pinned = ToIndexes(arrived);
    }
  }
}

void BalanceView::AddBrokers(const BalanceInput& input, const std::set<BrokerId>& lost) {
  const BrokersImage& registered = input.image->brokers();
  std::map<BrokerId, balance::Broker> found;
  for (const auto& [id, load] : input.image->topics().loads) {
    found[id].role = balance::Role::kResting;
  }
  for (const BalanceMove& move : input.state.moves()) {
    for (const BrokerId id : AddedBy(move)) {
      found[id].role = balance::Role::kResting;
    }
  }
  for (const auto& [id, broker] : registered.brokers) {
    const bool receives =
        broker->is_active() && MayGetReplicas(*broker, registered) && !registered.IsStalled(id);
    found[id] = {.role = receives ? balance::Role::kActive : balance::Role::kResting,
                 .rack = broker->rack};
    if (const BrokerSizes* sizes = input.sizes.Find(id)) {
      found[id].capacity = sizes->size_bytes;
      found[id].room = sizes->Room(cluster.disk_limit);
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
    balance::Partition common{.topic = static_cast<int32_t>(topics.size()),
                              .min_isr = minimums.Of(topic)};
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

void BalanceView::AddPartition(const Partition& partition, const BalanceMove* move,
                               balance::Partition planned) {
  const BrokerList target =
      move != nullptr ? ToBrokers(move->target()) : Without(partition.replicas, partition.removing);
  const BrokerList adding = move != nullptr ? AddedBy(*move) : partition.adding;
  planned.replicas = ToIndexes(target);
  planned.in_sync = ToIndexes(Filter(
      target, [&](BrokerId id) { return Contains(partition.isr, id) || Contains(adding, id); }));
  planned.is_busy = move != nullptr || partition.is_reassigning();
  if (planned.is_busy) {
    moving[static_cast<int32_t>(cluster.partitions.size())] = {
        .leader = partition.leader, .adding = Without(adding, partition.isr), .copied = {}};
  }
  const balance::Replicas current = ToIndexes(Without(partition.replicas, partition.adding));
  for (const int32_t broker : current) {
    ++loads[broker].replicas;
    loads[broker].leaders += broker == current.front() ? 1 : 0;
  }
  leaders.push_back(partition.leader);
  cluster.partitions.push_back(std::move(planned));
}

void BalanceView::AddSizes(const BalanceInput& input, const BalanceMemory& memory) {
  // A report can predate a move, so each broker is charged the full size of its replicas, less the
  // bytes that it has reported for them.
  for (int32_t broker = 0; broker < std::ssize(brokers); ++broker) {
    const BrokerSizes* sizes = input.sizes.Find(brokers[broker]);
    if (sizes == nullptr) {
      continue;
    }
    loads[broker].bytes = sizes->log_bytes;
    for (const auto& topic : sizes->report.topics()) {
      const Uuid id = ToTopicId(topic.topic_id());
      for (int i = 0; i < topic.bytes_size(); ++i) {
        const int32_t index = IndexOf({id, topic.partition_indexes(i)});
        if (index < 0) {
          continue;
        }
        balance::Partition& partition = cluster.partitions[index];
        const bool is_copying =
            partition.is_busy && Contains(moving[index].adding, brokers[broker]);
        if (is_copying) {
          moving[index].copied[brokers[broker]] = topic.bytes(i);
        } else {
          partition.bytes = std::max(partition.bytes, topic.bytes(i));
        }
        if (std::ranges::find(partition.replicas, broker) != partition.replicas.end()) {
          cluster.brokers[broker].room += topic.bytes(i);
        }
      }
    }
  }
  for (const auto& [key, progress] : memory.progress) {
    if (const int32_t index = IndexOf(key); index >= 0 && !cluster.partitions[index].is_busy) {
      cluster.partitions[index].bytes = std::max(cluster.partitions[index].bytes, progress.bytes);
    }
  }
  for (const balance::Partition& partition : cluster.partitions) {
    for (const int32_t broker : partition.replicas) {
      cluster.brokers[broker].room -= std::max<int64_t>(partition.bytes, 0);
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
