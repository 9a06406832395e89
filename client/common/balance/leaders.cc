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
  // REQUIRES: a broker is active.
  explicit LeaderSpreader(Layout& layout) : Spreader(layout), topic_means_(layout.topic_count()) {
    const double part = 1 / static_cast<double>(layout.active().size());
    for (int32_t i = 0; i < layout.partition_count(); ++i) {
      const Partition& partition = layout.partition(i);
      if (const int32_t leader = layout.target(i).front(); layout.IsActive(leader)) {
        Add({.partition = i, .broker = leader, .weight = partition.write_rate});
        topic_means_[partition.topic] += part;
        mean_count_ += part;
        mean_rate_ += part * partition.write_rate;
        highest_rate_ = std::max(highest_rate_, partition.write_rate);
      }
    }
  }

 private:
  bool HasRates() const { return mean_rate_ >= kMinWriteRate; }

  Band CountBand(int32_t topic, int32_t /*broker*/) const override {
    if (topic != kAllTopics) {
      // The extra leader to each side leaves room to even out the writes.
      return Band::OfCount(topic_means_[topic]).Widened(1);
    }
    Band band = Band::OfCount(mean_count_, HasRates() ? mean_count_ * kLeaderCountTolerance : 0);
    band.low = HasRates() ? 0 : band.low;  // one busy partition can be a broker's entire share
    return band;
  }

  Band WeightBand(int32_t /*broker*/, double tolerance) const override {
    if (!HasRates()) {
      return {.share = mean_rate_, .low = -HUGE_VAL, .high = HUGE_VAL};
    }
    return {.share = mean_rate_,
            .low = highest_rate_ > mean_rate_ ? -HUGE_VAL : mean_rate_ * (1 - 2 * tolerance),
            .high = std::max(mean_rate_, highest_rate_) * (1 + tolerance)};
  }

  bool MayMove(const Item& item, int32_t to) const override {
    return Has(layout().target(item.partition), to) &&
           !layout().partition(item.partition).is_excluded;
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
  double mean_count_ = 0;
  double mean_rate_ = 0;
  double highest_rate_ = 0;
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
