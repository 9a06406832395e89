#include "client/common/balance/leaders.h"

#include <algorithm>
#include <cmath>

#include "client/common/balance/spreader.h"

namespace kvorum::balance {
namespace {

// The aim is much narrower than the tolerance, so that noise in the rates causes no elections.
constexpr double kWriteTolerance = 0.05;
constexpr double kWriteAim = 0.01;
constexpr double kMinWriteRate = 10'000;       // for each broker; lower rates are mostly noise
constexpr double kLeaderCountTolerance = 0.5;  // while the writes decide

class LeaderSpreader final : public Spreader {
 public:
  explicit LeaderSpreader(Layout& layout)
      : Spreader(layout), topic_means_(layout.topic_count()), shares_(layout.broker_count()) {
    std::vector<Share> of_groups(layout.group_count());
    for (int32_t i = 0; i < layout.partition_count(); ++i) {
      const Partition& partition = layout.partition(i);
      if (const int32_t leader = layout.target(i).front();
          layout.IsMember(partition.topic, leader)) {
        const int32_t group = layout.group(partition.topic);
        const double part = 1 / static_cast<double>(layout.members(group).size());
        Add({.partition = i, .broker = leader, .weight = partition.write_rate});
        topic_means_[partition.topic] += part;
        of_groups[group].Add({part, part * partition.write_rate, partition.write_rate});
      }
    }
    for (int32_t group = 0; group < layout.group_count(); ++group) {
      for (const int32_t broker : layout.members(group)) {
        shares_[broker].Add(of_groups[group]);
      }
    }
  }

 private:
  // A broker's part of the partitions for which it is eligible.
  struct Share {
    double count = 0;
    double rate = 0;
    double highest_rate = 0;  // of one partition

    bool HasRates() const { return rate >= kMinWriteRate; }
    void Add(const Share& other) {
      count += other.count;
      rate += other.rate;
      highest_rate = std::max(highest_rate, other.highest_rate);
    }
  };

  Band CountBand(int32_t topic, int32_t broker) const override {
    if (topic != kAllTopics) {
      // The extra leader to each side leaves room to even out the writes.
      return Band::OfCount(layout().IsEligible(topic, broker) ? topic_means_[topic] : 0).Widened(1);
    }
    const Share& share = shares_[broker];
    Band band =
        Band::OfCount(share.count, share.HasRates() ? share.count * kLeaderCountTolerance : 0);
    band.low =
        share.HasRates() ? 0 : band.low;  // one busy partition can be a broker's entire share
    return band;
  }

  Band WeightBand(int32_t broker, double tolerance) const override {
    const Share& share = shares_[broker];
    if (!share.HasRates()) {
      return {.share = share.rate, .low = -HUGE_VAL, .high = HUGE_VAL};
    }
    return {.share = share.rate,
            .low = share.highest_rate > share.rate ? -HUGE_VAL : share.rate * (1 - 2 * tolerance),
            .high = std::max(share.rate, share.highest_rate) * (1 + tolerance)};
  }

  bool MayMove(const Item& item, int32_t to) const override {
    const Partition& partition = layout().partition(item.partition);
    return Has(layout().target(item.partition), to) && !partition.is_excluded &&
           layout().IsEligible(partition.topic, to);
  }

  // Counts the elections that the move adds.
  double Price(const Item& item, int32_t to) const override {
    const int32_t current = layout().partition(item.partition).replicas.front();
    return (item.broker == current ? 1 : 0) - (to == current ? 1 : 0);
  }

  void Apply(const Item& item, int32_t to) override {
    Replicas target = layout().target(item.partition);
    std::iter_swap(target.begin(), std::ranges::find(target, to));
    layout().SetTarget(item.partition, target);
  }

  std::vector<double> topic_means_;
  std::vector<Share> shares_;  // by broker
};

}  // namespace

std::vector<Shortfall> SpreadLeaders(Layout& layout) {
  const LeaderWork work = layout.cluster().leader_work;
  std::vector<Shortfall> shortfalls;
  if (layout.active().empty() || work == LeaderWork::kNone) {
    return shortfalls;
  }
  LeaderSpreader spreader(layout);
  if (work >= LeaderWork::kSpreadIfUneven) {
    spreader.Settle(kWriteTolerance);
    while (spreader.Relay()) {
    }
    if (work == LeaderWork::kSpread || layout.HasChanges()) {
      spreader.Settle(kWriteAim);
    }
  }
  spreader.FindShortfalls(Shortfall::Kind::kLeaders, Shortfall::Kind::kWrites, kWriteTolerance,
                          shortfalls);
  return shortfalls;
}

}  // namespace kvorum::balance
