#include "client/common/balance/layout.h"

#include <climits>
#include <map>
#include <string_view>
#include <tuple>

namespace kvorum::balance {

Layout::Layout(Cluster cluster) : cluster_(std::move(cluster)) {
  plan_.loads.resize(cluster_.brokers.size());
  std::map<std::string_view, int32_t> racks;
  double capacity = 0;
  int sized = 0;
  for (int32_t i = 0; i < broker_count(); ++i) {
    // A broker without a rack counts as a rack of its own.
    racks_.push_back(broker(i).rack.empty() ? i : racks.emplace(broker(i).rack, i).first->second);
    capacity += static_cast<double>(broker(i).capacity);
    sized += broker(i).capacity > 0 ? 1 : 0;
  }
  for (const Broker& each : cluster_.brokers) {
    weights_.push_back(each.capacity > 0 ? static_cast<double>(each.capacity) * sized / capacity
                                         : 1);
  }
  for (const Partition& each : cluster_.partitions) {
    topic_counts_.resize(std::max(topic_counts_.size(), static_cast<size_t>(each.topic) + 1));
    Count(each, 1);
  }
  for (const Load& each : plan_.loads) {
    total_bytes_ += static_cast<double>(each.bytes);
    total_replicas_ += each.replicas;
  }
}

void Layout::Count(const Partition& counted, int32_t change) {
  auto& counts = topic_counts_[counted.topic];
  for (const int32_t index : counted.replicas) {
    plan_.loads[index].replicas += change;
    plan_.loads[index].bytes += change * std::max<int64_t>(counted.bytes, 0);
    auto at = std::lower_bound(counts.begin(), counts.end(), std::pair(index, 0));
    if (at == counts.end() || at->first != index) {
      at = counts.emplace(at, index, 0);
    }
    at->second += change;
  }
  plan_.loads[counted.replicas.front()].leaders += change;
}

int32_t Layout::TopicCount(int32_t topic, int32_t index) const {
  const auto& counts = topic_counts_[topic];
  const auto at = std::lower_bound(counts.begin(), counts.end(), std::pair(index, 0));
  return at == counts.end() || at->first != index ? 0 : at->second;
}

int Layout::Crowding(const Replicas& replicas, int32_t moved, int32_t index) const {
  return static_cast<int>(std::count_if(replicas.begin(), replicas.end(), [&](int32_t other) {
    return other != moved && racks_[other] == racks_[index] && !IsLeaving(other);
  }));
}

double Layout::Fill(int32_t index) const {
  return (static_cast<double>(load(index).bytes) / total_bytes_ +
          load(index).replicas / total_replicas_) /
         weights_[index];
}

std::optional<Obstacle> Layout::CheckReceives(const Partition& moved, int32_t to,
                                              Consent consent) const {
  if (broker(to).role != Role::kActive) {
    return Obstacle::kNoBroker;
  }
  if (std::ssize(moved.replicas) < moved.min_isr && !consent.accepts_write_pause) {
    return Obstacle::kWritePause;
  }
  if (!consent.by_count && (broker(to).capacity == 0 || moved.bytes < 0)) {
    return Obstacle::kNoSizes;
  }
  if (broker(to).capacity > 0 && broker(to).room < std::max<int64_t>(moved.bytes, 1)) {
    return Obstacle::kNoSpace;
  }
  return std::nullopt;
}

int32_t Layout::ChooseDestination(const Partition& moved, const Replicas& replicas, int32_t from,
                                  Consent consent, Obstacle& obstacle) const {
  const Role last_role = cluster_.awaits_resting_brokers ? Role::kResting : Role::kActive;
  const auto is_candidate = [&](int32_t to) {
    return broker(to).role <= last_role && !Has(replicas, to);
  };
  // A broker that is only full or resting does not justify a worse spread over the racks.
  int allowed = INT_MAX;
  for (int32_t to = 0; to < broker_count(); ++to) {
    allowed = is_candidate(to) ? std::min(allowed, Crowding(replicas, from, to)) : allowed;
  }
  allowed = std::max(allowed, from == kNoBroker ? 0 : Crowding(replicas, from, from));

  // One more replica of the same topic weighs as much as 1% of a broker's mean fill.
  const double topic_weight = 0.02 / broker_count();
  obstacle = Obstacle::kNoBroker;
  std::tuple<int, double, int32_t> best(INT_MAX, 0, kNoBroker);
  for (int32_t to = 0; to < broker_count(); ++to) {
    const int crowding = Crowding(replicas, from, to);
    if (!is_candidate(to) || crowding > allowed) {
      continue;
    }
    if (const std::optional<Obstacle> found = CheckReceives(moved, to, consent)) {
      obstacle = std::max(obstacle, *found);
    } else {
      best = std::min(best, {crowding, Fill(to) + topic_weight * TopicCount(moved.topic, to), to});
    }
  }
  return std::get<2>(best);
}

void Layout::Apply(int32_t index, const Replicas& target, Goal goal) {
  Partition& moved = cluster_.partitions[index];
  plan_.moves.push_back({index, moved.replicas, target, goal});
  Replicas in_sync;
  for (const int32_t replica : target) {
    const bool is_new = !Has(moved.replicas, replica);
    if (is_new) {
      cluster_.brokers[replica].room -= std::max<int64_t>(moved.bytes, 0);
      moved.pinned.push_back(replica);
    }
    if (is_new || Has(moved.in_sync, replica)) {
      in_sync.push_back(replica);
    }
  }
  Count(moved, -1);
  moved.replicas = target;
  moved.in_sync = std::move(in_sync);
  Count(moved, 1);
}

}  // namespace kvorum::balance
