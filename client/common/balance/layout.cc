#include "client/common/balance/layout.h"

#include <climits>
#include <iterator>
#include <map>
#include <string_view>
#include <tuple>

namespace kvorum::balance {
namespace {

int32_t CountTopics(const Cluster& cluster) {
  int32_t count = 0;
  for (const Partition& partition : cluster.partitions) {
    count = std::max(count, partition.topic + 1);
  }
  return count;
}

std::vector<double> WeighBrokers(const std::vector<Broker>& brokers) {
  const auto is_sized = [](const Broker& broker) {
    return broker.role == Role::kActive && broker.capacity > 0 && !broker.is_elastic;
  };
  double capacity = 0;
  int sized = 0;
  for (const Broker& broker : brokers) {
    capacity += is_sized(broker) ? static_cast<double>(broker.capacity) : 0;
    sized += is_sized(broker) ? 1 : 0;
  }
  std::vector<double> weights(brokers.size());
  std::ranges::transform(brokers, weights.begin(), [&](const Broker& broker) {
    return is_sized(broker) ? static_cast<double>(broker.capacity) * sized / capacity : 1;
  });
  return weights;
}

}  // namespace

Layout::Layout(const Cluster& cluster)
    : cluster_(cluster),
      topic_count_(CountTopics(cluster)),
      topic_counts_(topic_count_),
      loads_(cluster.brokers.size()),
      lacks_rack_(cluster.brokers.size()),
      weights_(WeighBrokers(cluster.brokers)) {
  std::map<std::string_view, int32_t> racks;
  for (int32_t i = 0; i < broker_count(); ++i) {
    racks_.push_back(broker(i).rack.empty() ? i : racks.emplace(broker(i).rack, i).first->second);
    rooms_.push_back(broker(i).room);
    if (IsActive(i)) {
      active_.push_back(i);
    }
  }
  FormGroups();
  for (int32_t i = 0; i < partition_count(); ++i) {
    targets_.push_back(partition(i).replicas);
    Count(i, 1);
  }
  for (const Load& each : loads_) {
    total_bytes_ += static_cast<double>(each.bytes);
    total_replicas_ += each.replicas;
  }
}

void Layout::FormGroups() {
  std::map<std::optional<std::vector<int32_t>>, int32_t> known;
  for (int32_t topic = 0; topic < topic_count_; ++topic) {
    std::optional<std::vector<int32_t>> listed;
    if (const auto found = cluster_.eligible_brokers.find(topic);
        found != cluster_.eligible_brokers.end()) {
      std::ranges::sort(listed.emplace(found->second));
    }
    topic_groups_.push_back(known.try_emplace(listed, group_count()).first->second);
    if (group(topic) < group_count()) {
      continue;
    }
    Group& added = groups_.emplace_back();
    for (int32_t i = 0; i < broker_count(); ++i) {
      added.is_eligible.push_back(!listed.has_value() || std::ranges::binary_search(*listed, i));
    }
    std::ranges::copy_if(active_, std::back_inserter(added.members),
                         [&](int32_t index) { return IsEligible(topic, index); });
    FindMissingRacks(added.members);
  }
}

void Layout::FindMissingRacks(const std::vector<int32_t>& peers) {
  const auto has_rack = [this](int32_t index) { return !broker(index).rack.empty(); };
  if (std::ranges::any_of(peers, has_rack)) {
    for (const int32_t index : peers) {
      lacks_rack_[index] = lacks_rack_[index] || !has_rack(index);
    }
  }
}

void Layout::Count(int32_t index, int32_t change) {
  const Partition& counted = partition(index);
  for (const int32_t replica : target(index)) {
    loads_[replica].replicas += change;
    loads_[replica].bytes += change * BytesOf(counted);
    rooms_[replica] -= Has(counted.replicas, replica) ? 0 : change * BytesOf(counted);
    topic_counts_.Add(counted.topic, replica, change);
  }
  Load& led = loads_[target(index).front()];
  led.leaders += change;
  led.write_rate += change * counted.write_rate;
}

bool Layout::HasChanges() const {
  return !std::ranges::equal(targets_, cluster_.partitions, {}, {}, &Partition::replicas);
}

int Layout::Crowding(const Replicas& replicas, int32_t moved, int32_t index) const {
  int count = 0;
  for (const int32_t other : replicas) {
    count += other != moved && racks_[other] == racks_[index] ? 1 : 0;
  }
  return count;
}

double Layout::Fill(int32_t topic, int32_t index) const {
  return (topic_counts_.Get(topic, index) +
          static_cast<double>(loads_[index].bytes) / total_bytes_ +
          loads_[index].replicas / total_replicas_) /
         weights_[index];
}

Consent Layout::ConsentFor(const Partition& moved) const {
  std::optional<Consent> common;  // of all removals that affect it
  for (const int32_t replica : moved.replicas) {
    if (IsLeaving(replica)) {
      const Consent own = broker(replica).consent;
      const Consent others = common.value_or(own);
      common = {own.by_count && others.by_count,
                own.accepts_write_pause && others.accepts_write_pause};
    }
  }
  return common.value_or(WantedFactor(moved) > moved.replicas.size()
                             ? moved.consent
                             : cluster_.rebalance.value_or(Consent()));
}

std::optional<Obstacle> Layout::CheckReceives(const Partition& moved, int32_t to) const {
  if (!IsActive(to)) {
    return Obstacle::kNoDestination;
  }
  if (Has(moved.replicas, to)) {
    return std::nullopt;
  }
  if (!IsEligible(moved.topic, to)) {
    return Obstacle::kNoDestination;
  }
  if (std::ssize(moved.replicas) < moved.min_isr && !ConsentFor(moved).accepts_write_pause) {
    return Obstacle::kWritePause;
  }
  if ((broker(to).capacity == 0 || moved.bytes < 0) && !ConsentFor(moved).by_count) {
    return Obstacle::kNoSizes;
  }
  if (broker(to).capacity > 0 &&
      std::min(rooms_[to], broker(to).room_for_one) < std::max<int64_t>(moved.bytes, 1)) {
    return Obstacle::kNoSpace;
  }
  return std::nullopt;
}

int32_t Layout::ChooseDestination(int32_t index, int32_t from, Obstacle& obstacle) const {
  const Partition& moved = partition(index);
  const Replicas& replicas = target(index);
  const Role last_role = cluster_.awaits_resting_brokers ? Role::kResting : Role::kActive;
  const auto is_candidate = [&](int32_t to) {
    return broker(to).role <= last_role && IsEligible(moved.topic, to) && !Has(replicas, to) &&
           !Has(moved.replicas, to);
  };
  int least = INT_MAX;
  bool has_unknown_rack = false;
  for (int32_t to = 0; to < broker_count(); ++to) {
    if (is_candidate(to) && LacksRack(to)) {
      has_unknown_rack = true;
    } else if (is_candidate(to)) {
      least = std::min(least, Crowding(replicas, from, to));
    }
  }
  // A broker that lacks a rack ties with the best rack, so that it does not attract every replica.
  // It wins only if that rack would weaken the spread or hold the whole partition.
  const int current = from == kNoBroker ? 0 : Crowding(replicas, from, from);
  if (has_unknown_rack) {
    least = std::min(least, from == kNoBroker ? static_cast<int>(replicas.size()) - 1 : current);
  }
  // A broker that is only full or resting does not justify a worse spread over the racks.
  const int allowed = std::max(least, current);

  obstacle = Obstacle::kNoDestination;
  std::tuple<int, double, int32_t> best(INT_MAX, 0, kNoBroker);
  for (int32_t to = 0; to < broker_count(); ++to) {
    const int crowding = LacksRack(to) ? least : Crowding(replicas, from, to);
    if (!is_candidate(to) || crowding > allowed) {
      continue;
    }
    if (const std::optional<Obstacle> found = CheckReceives(moved, to)) {
      obstacle = std::max(obstacle, *found);
    } else {
      best = std::min(best, {crowding, Fill(moved.topic, to), to});
    }
  }
  return std::get<2>(best);
}

void Layout::SetTarget(int32_t index, const Replicas& target) {
  Count(index, -1);
  targets_[index] = target;
  Count(index, 1);
}

void Layout::Replace(int32_t index, int32_t from, int32_t to) {
  Replicas replicas = target(index);
  const auto place = std::ranges::find(replicas, from);
  *place = to;
  if (to == partition(index).replicas.front()) {  // the preferred leader stays after all
    std::iter_swap(replicas.begin(), place);
  }
  SetTarget(index, replicas);
}

}  // namespace kvorum::balance
