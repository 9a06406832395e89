#include "client/common/balance/rebalance.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>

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

// Returns true if a rebalance may take the replica on `from` out of a partition's target.
bool MayRebalance(const Layout& layout, int32_t index, int32_t from) {
  const Partition& partition = layout.partition(index);
  return !partition.is_excluded && !Has(partition.pinned, from) &&
         WantedFactor(partition) >= partition.replicas.size() &&
         !NeedsRepair(layout, partition, layout.target(index));
}

class ReplicaSpreader final : public Spreader {
 public:
  // The moves that the search may use.
  enum class Scope : uint8_t {
    kPlannedCopies,  // only changes their destinations
    kDirect,         // copies only from brokers above their share to brokers below it
    kAll,
  };

  ReplicaSpreader(Layout& layout, bool by_count)
      : Spreader(layout),
        by_count_(by_count),
        shares_(layout, by_count),
        bytes_now_(layout.broker_count()) {
    for (int32_t i = 0; i < layout.partition_count(); ++i) {
      const auto bytes = static_cast<double>(BytesOf(layout.partition(i)));
      for (const int32_t broker : layout.partition(i).replicas) {
        bytes_now_[broker] += bytes;
      }
      for (const int32_t broker : layout.target(i)) {
        Add({.partition = i, .broker = broker, .weight = by_count ? 1 : bytes});
      }
    }
  }

  void set_scope(Scope scope) { scope_ = scope; }

 private:
  Band TopicBand(int32_t topic, int32_t broker) const override {
    return Band::OfCount(shares_.ReplicasOf(topic, broker));
  }

  Band CountBand(int32_t broker) const override {
    const double share = shares_.replicas(broker);
    return Band::OfCount(share, by_count_ ? 0 : share * kReplicaCountTolerance);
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
    if (Has(target, to) ||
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

  // Fewer copies are best. Next are partitions that have not moved, which gives a new broker more
  // partitions that it can lead.
  int Price(const Item& item, int32_t to) const override {
    const Replicas& replicas = layout().partition(item.partition).replicas;
    const int copies = (Has(replicas, item.broker) ? 1 : 0) - (Has(replicas, to) ? 1 : 0);
    return 2 * copies + (layout().target(item.partition) == replicas ? 0 : 1);
  }

  void Apply(const Item& item, int32_t to) override {
    layout().Replace(item.partition, item.broker, to);
  }

  bool Gains(int32_t broker) const { return bytes_now_[broker] < shares_.bytes(broker); }

  const bool by_count_;
  const Shares shares_;
  std::vector<double> bytes_now_;  // by broker
  Scope scope_ = Scope::kAll;
};

void SpreadOverRacks(Layout& layout, std::vector<Shortfall>& shortfalls) {
  std::optional<Shortfall> missed;
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    const Replicas& target = layout.target(i);
    const auto is_crowded = [&](int32_t from) {
      const int crowding = layout.Crowding(target, from, from);
      return crowding > 0 && std::ranges::any_of(layout.active(), [&](int32_t to) {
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
  ReplicaSpreader spreader(layout, /*by_count=*/lacks_sizes);
  spreader.set_scope(ReplicaSpreader::Scope::kPlannedCopies);
  spreader.Settle(kByteAim);
}

void Rebalance(Layout& layout, std::vector<Shortfall>& shortfalls) {
  const bool by_count = layout.cluster().rebalance.value_or(Consent()).by_count;
  SpreadOverRacks(layout, shortfalls);
  ReplicaSpreader spreader(layout, by_count);
  spreader.EvenOutCounts();
  spreader.set_scope(ReplicaSpreader::Scope::kDirect);
  if (layout.HasChanges() || spreader.EvenOutWeights(kByteTolerance)) {
    spreader.EvenOutWeights(kByteAim);
  }
  spreader.set_scope(ReplicaSpreader::Scope::kAll);
  spreader.Settle(kByteTolerance);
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
