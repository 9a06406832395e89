#include "client/common/balance/rebalance.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <utility>

#include "client/common/balance/repair.h"
#include "client/common/balance/shares.h"
#include "client/common/balance/spreader.h"

namespace kvorum::balance {
namespace {

// Replicas move if a broker is outside the tolerance. They then aim for a narrower band, so that
// small changes of size do not cause another rebalance.
constexpr double kByteTolerance = 0.05;
constexpr double kByteAim = 0.02;
constexpr double kMinByteMargin = 1 << 20;  // smaller differences are not worth a move
constexpr double kReplicaCountTolerance = 0.1;
constexpr double kNewBrokerPart = 0.5;  // a broker with less of its share of replicas counts as new
constexpr int kMaxAdjustments = 8;

// Returns true if a rebalance may take the replica on `from` out of a partition's target.
bool MayRebalance(const Layout& layout, int32_t index, int32_t from) {
  const Partition& partition = layout.partition(index);
  return !partition.is_excluded && !Has(partition.pinned, from) &&
         WantedFactor(partition) >= partition.replicas.size() &&
         !NeedsRepair(layout, partition, layout.target(index));
}

// Spreads replicas, weighted by their bytes. It tries the moves that copy least and keep the topics
// most even first. It borrows the layout, and lives for one search.
class ReplicaSpreader final : public Spreader {
 public:
  ReplicaSpreader(Layout& layout, bool by_count)
      : Spreader(layout),
        by_count_(by_count),
        shares_(layout, by_count),
        loads_now_(layout.broker_count()),
        topic_limits_(layout.topic_count()) {
    for (int32_t i = 0; i < layout.partition_count(); ++i) {
      const Partition& partition = layout.partition(i);
      for (const int32_t broker : partition.replicas) {
        if (layout.IsEligible(partition.topic, broker)) {
          loads_now_[broker].bytes += BytesOf(partition);
          ++loads_now_[broker].replicas;
        }
      }
      const double weight = by_count ? 1 : static_cast<double>(BytesOf(partition));
      double without_rack = 0;
      for (const int32_t broker : layout.target(i)) {
        if (layout.IsEligible(partition.topic, broker)) {
          Add({.partition = i, .broker = broker, .weight = weight});
        }
        without_rack += layout.broker(broker).rack.empty() ? 1 : 0;
      }
      // Without racks, Kafka puts each partition on consecutive brokers and starts the next one a
      // broker later. The margin accepts the resulting overlap.
      TopicLimits& limits = topic_limits_[partition.topic];
      limits.margin = std::max(limits.margin, without_rack - 1);
      ++limits.partitions;
    }
  }

  void RedirectPlannedCopies() {
    scope_ = Scope::kPlannedCopies;
    Settle(kByteAim);
    for (const Slack slack : {Slack::kOneReplica, Slack::kAdjusted}) {
      slack_ = slack;
      EvenOutWeights(kByteTolerance);
    }
  }

  void Rebalance() {
    for (const Scope scope : {Scope::kDirect, Scope::kAll}) {
      scope_ = scope;
      EvenOutCounts();
    }
    fills_new_brokers_ = false;
    scope_ = Scope::kDirect;
    for (const Slack slack : {Slack::kNone, Slack::kOneReplica}) {
      slack_ = slack;
      if (layout().HasChanges() || EvenOutWeights(kByteTolerance)) {
        EvenOutWeights(kByteAim);
      }
    }
    slack_ = Slack::kAdjusted;
    UpdateShares();
    if (EvenOutWeights(kByteTolerance)) {
      EvenOutWeights(kByteAim);
    }
    scope_ = Scope::kAll;
    Settle(kByteTolerance);
    for (int i = 0; UpdateShares() && i < kMaxAdjustments; ++i) {
      Settle(kByteTolerance);
    }
  }

 private:
  // The moves that the search may use.
  enum class Scope : uint8_t {
    kPlannedCopies,  // only changes their destinations
    kDirect,         // copies only from brokers above their share to brokers below it
    kAll,
  };
  // How far a step for a later goal may take a topic from its rounded share.
  enum class Slack : uint8_t { kNone, kOneReplica, kAdjusted };

  struct TopicLimits {
    double partitions = 0;
    double margin = 1;  // the replicas beyond the rounded share that need no correction
  };

  // Returns false if the adjusted shares were still valid.
  bool UpdateShares() {
    if (!std::exchange(has_moved_bulky_, false)) {
      return false;
    }
    shares_ = Shares(layout(), by_count_);
    return true;
  }

  Band TotalBand(int32_t broker, double adjusted_tolerance) const {
    const double share = shares_.replicas(broker);
    if (by_count_) {
      return Band::OfCount(share);
    }
    return Band::OfCount(share, share * kReplicaCountTolerance)
        .Including(Band::OfCount(shares_.adjusted_replicas(broker), share * adjusted_tolerance));
  }

  Band CountBand(int32_t topic, int32_t broker) const override {
    if (topic == kAllTopics) {
      return TotalBand(broker, kReplicaCountTolerance);
    }
    const Band exact = Band::OfCount(shares_.ReplicasOf(topic, broker));
    if (scope_ == Scope::kPlannedCopies) {
      return exact;  // a correction copies nothing more
    }
    const double margin =
        std::max(topic_limits_[topic].margin, std::floor(exact.share * kReplicaCountTolerance));
    Band band =
        exact.Including(Band::OfCount(exact.share * shares_.adjustment(broker))).Widened(margin);
    band.low = IsBeingFilled(broker) ? exact.low : band.low;
    return band;
  }

  // Steps stay closer to an adjusted share than CountBand, because it changes with the sizes.
  Band StepBand(int32_t topic, int32_t broker) const override {
    if (topic == kAllTopics) {
      return TotalBand(broker, kReplicaCountTolerance / 2);
    }
    const Band exact = Band::OfCount(shares_.ReplicasOf(topic, broker));
    Band band = exact.Widened(slack_ == Slack::kNone ? 0 : 1);
    if (slack_ == Slack::kAdjusted) {
      band = band.Including(Band::OfCount(exact.share * shares_.adjustment(broker)));
    }
    // The slack never gives a broker a whole topic.
    band.high = std::clamp(topic_limits_[topic].partitions - 1, exact.high, band.high);
    return band;
  }

  Band WeightBand(int32_t broker, double tolerance) const override {
    if (by_count_) {
      return {.share = shares_.replicas(broker), .low = 0, .high = HUGE_VAL};
    }
    const double share = shares_.bytes(broker);
    const double margin = std::max(share * tolerance, kMinByteMargin);
    return {.share = share, .low = share - margin, .high = share + margin};
  }

  bool MayMove(const Item& item, int32_t to) const override {
    const Replicas& target = layout().target(item.partition);
    const int32_t from = item.broker;
    if (Has(target, to) || !layout().IsEligible(layout().partition(item.partition).topic, to) ||
        layout().Crowding(target, from, to) > layout().Crowding(target, from, from)) {
      return false;
    }
    const Partition& partition = layout().partition(item.partition);
    const bool exists = Has(partition.replicas, from);
    if (exists &&
        (scope_ == Scope::kPlannedCopies || !MayRebalance(layout(), item.partition, from))) {
      return false;
    }
    if (scope_ == Scope::kDirect &&
        ((exists && Gains(from)) || (!Has(partition.replicas, to) && !Gains(to)))) {
      return false;
    }
    return !layout().CheckReceives(partition, to).has_value();
  }

  // Fewer copies are best, and then smaller ones. A new broker needs bytes anyway, so it prefers
  // partitions that have not moved, which gives it more partitions that it can lead.
  double Price(const Item& item, int32_t to) const override {
    const bool has_moved =
        layout().target(item.partition) != layout().partition(item.partition).replicas;
    const bool ignores_size = by_count_ || scope_ == Scope::kPlannedCopies ||
                              (IsBeingFilled(to) && !shares_.is_bulky(item.partition));
    const double size = item.weight / (item.weight + shares_.bytes(to) + 1);  // below 1
    return 3 * AddedCopies(item, to) + (ignores_size ? static_cast<double>(has_moved) : 1 + size);
  }

  double Copied(const Item& item, int32_t to) const override {
    return AddedCopies(item, to) * item.weight;
  }

  void Apply(const Item& item, int32_t to) override {
    layout().Replace(item.partition, item.broker, to);
    has_moved_bulky_ = has_moved_bulky_ || shares_.is_bulky(item.partition);
  }

  int AddedCopies(const Item& item, int32_t to) const {
    const Replicas& replicas = layout().partition(item.partition).replicas;
    return (Has(replicas, item.broker) ? 1 : 0) - (Has(replicas, to) ? 1 : 0);
  }

  // Returns true if `broker` is below its share before the plan.
  bool Gains(int32_t broker) const {
    return by_count_ || shares_.bytes(broker) < kMinByteMargin
               ? loads_now_[broker].replicas < shares_.replicas(broker)
               : static_cast<double>(loads_now_[broker].bytes) < shares_.bytes(broker);
  }

  // A new broker starts with its share of each topic, without a margin.
  bool IsBeingFilled(int32_t broker) const {
    const Load& now = loads_now_[broker];
    return fills_new_brokers_ && now.replicas < kNewBrokerPart * shares_.replicas(broker) &&
           static_cast<double>(now.bytes) <= kNewBrokerPart * shares_.bytes(broker);
  }

  const bool by_count_;
  Shares shares_;
  std::vector<Load> loads_now_;  // by broker
  std::vector<TopicLimits> topic_limits_;
  Scope scope_ = Scope::kAll;
  Slack slack_ = Slack::kNone;
  bool fills_new_brokers_ = true;
  bool has_moved_bulky_ = false;
};

void SpreadOverRacks(Layout& layout, std::vector<Shortfall>& shortfalls) {
  std::optional<Shortfall> missed;
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    const Replicas& target = layout.target(i);
    const std::vector<int32_t>& members = layout.members(layout.group(layout.partition(i).topic));
    const auto is_crowded = [&](int32_t from) {
      const int crowding = layout.Crowding(target, from, from);
      return crowding > 0 && std::ranges::any_of(members, [&](int32_t to) {
               return !Has(target, to) && layout.Crowding(target, from, to) < crowding;
             });
    };
    for (size_t place = target.size(); place-- > 0;) {
      const int32_t from = target[place];
      if (!layout.IsActive(from) || !is_crowded(from) || !MayRebalance(layout, i, from)) {
        continue;
      }
      Obstacle ignored{};
      const int32_t to = layout.ChooseDestination(i, from, ignored);
      if (to != kNoBroker &&
          layout.Crowding(target, from, to) < layout.Crowding(target, from, from)) {
        layout.Replace(i, from, to);
      }
    }
    const auto crowded = std::ranges::find_if(target, is_crowded);
    if (crowded != target.end() && !layout.partition(i).is_excluded) {
      missed = {Shortfall::Kind::kRacks, *crowded, layout.partition(i).topic};
    }
  }
  if (missed.has_value()) {
    shortfalls.push_back(*missed);
  }
}

// Moves replicas off a disk of broker `from`, even if that makes the brokers less even. Returns
// false if the disk stays over the limit.
bool Relieve(Layout& layout, int32_t from, const FullDisk& disk) {
  int64_t excess = disk.excess;
  std::multimap<int64_t, int32_t> by_size;
  for (const int32_t index : disk.partitions) {
    const int64_t bytes = BytesOf(layout.partition(index));
    if (!Has(layout.target(index), from)) {
      excess -= bytes;
    } else if (bytes > 0 && MayRebalance(layout, index, from)) {
      by_size.emplace(bytes, index);
    }
  }
  while (excess > 0 && !by_size.empty()) {
    // Take the largest replica that does not exceed the excess, or else the smallest.
    const auto above = by_size.upper_bound(excess);
    const auto chosen = by_size.extract(above == by_size.begin() ? above : std::prev(above));
    const Replicas& target = layout.target(chosen.mapped());
    Obstacle ignored{};
    const int32_t to = layout.ChooseDestination(chosen.mapped(), from, ignored);
    if (to != kNoBroker && Has(target, from) &&
        layout.Crowding(target, from, to) <= layout.Crowding(target, from, from)) {
      layout.Replace(chosen.mapped(), from, to);
      excess -= chosen.key();
    }
  }
  return excess <= 0;
}

}  // namespace

void SpreadPlannedCopies(Layout& layout) {
  const bool lacks_sizes = std::ranges::any_of(
      layout.active(), [&](int32_t broker) { return layout.broker(broker).capacity == 0; });
  ReplicaSpreader(layout, /*by_count=*/lacks_sizes).RedirectPlannedCopies();
}

void Rebalance(Layout& layout, std::vector<Shortfall>& shortfalls) {
  const bool by_count = layout.cluster().rebalance.value_or(Consent()).by_count;
  SpreadOverRacks(layout, shortfalls);
  ReplicaSpreader spreader(layout, by_count);
  spreader.Rebalance();
  spreader.FindShortfalls(Shortfall::Kind::kReplicas, Shortfall::Kind::kBytes, kByteTolerance,
                          shortfalls);
  for (int32_t broker = 0; broker < layout.broker_count() && !by_count; ++broker) {
    bool is_relieved = true;
    for (const FullDisk& disk : layout.broker(broker).full_disks) {
      is_relieved = Relieve(layout, broker, disk) && is_relieved;
    }
    if (!is_relieved && !layout.IsLeaving(broker)) {
      shortfalls.push_back({Shortfall::Kind::kDiskLimit, broker});
    }
  }
}

}  // namespace kvorum::balance
