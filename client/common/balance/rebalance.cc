#include <algorithm>
#include <array>
#include <cmath>
#include <vector>

#include "client/common/balance/layout.h"

namespace kvorum::balance {
namespace {

constexpr double kTolerance = 0.1;
constexpr double kMinByteTolerance = 1 << 20;  // smaller differences are not worth a move
constexpr double kMinGain = 1e-10;             // above the rounding errors
constexpr int kCandidatesPerMove = 8;
constexpr double kSpreadWeight = 0.25;  // of one replica of a topic, in mean partition sizes

// The range in which one quantity of a broker counts as balanced.
struct Band {
  double mean = 1;
  double low = 0;
  double high = HUGE_VAL;
  bool is_exact = false;

  // Returns the distance from the range, relative to the mean. It is negative below the range.
  double Excess(double value) const { return (value - std::clamp(value, low, high)) / mean; }
  // Returns what a rebalance minimizes. Squares also even out brokers that cannot reach the mean.
  double Cost(double value) const {
    return is_exact ? (value - low) * (value - low) / mean : std::abs(Excess(value));
  }
};

Band CountBand(double mean, bool is_exact) {
  if (is_exact) {
    return {.mean = std::max(mean, 1.0), .low = mean, .high = mean, .is_exact = true};
  }
  return {.mean = std::max(mean, 1.0),
          .low = std::min(std::ceil(mean * (1 - kTolerance)), std::floor(mean)),
          .high = std::max(std::floor(mean * (1 + kTolerance)), std::ceil(mean))};
}

Band ByteBand(double mean, double limit) {
  const double tolerance = std::max(mean * kTolerance, kMinByteTolerance);
  const double high = std::min(mean + tolerance, limit);
  return {.mean = std::max(mean, 1.0), .low = std::min(mean - tolerance, high), .high = high};
}

// Every move for load lowers the sum of all brokers' distances from their bands, so the search ends
// and cannot oscillate.
class Rebalancer {
 public:
  explicit Rebalancer(Layout& layout)
      : layout_(layout),
        consent_(layout.cluster().rebalance.value_or(Consent())),
        is_exact_(layout.cluster().wants_exact_counts),
        shares_(layout.broker_count()) {
    for (int32_t i = 0; i < layout.broker_count(); ++i) {
      if (layout.broker(i).role == Role::kActive) {
        active_.push_back(i);
      }
    }
  }

  bool LacksSizes() const {
    return !consent_.by_count && std::any_of(active_.begin(), active_.end(), [this](int32_t i) {
      return layout_.broker(i).capacity == 0;
    });
  }

  void SpreadOverRacks() {
    for (int32_t i = 0; i < layout_.partition_count(); ++i) {
      const Partition& partition = layout_.partition(i);
      for (size_t place = partition.replicas.size(); place-- > 0;) {
        const int32_t from = partition.replicas[place];
        const int crowding = layout_.Crowding(partition.replicas, from, from);
        if (crowding == 0 || !MayMove(partition, from)) {
          continue;
        }
        Obstacle ignored{};
        const int32_t to =
            layout_.ChooseDestination(partition, partition.replicas, from, consent_, ignored);
        if (to != kNoBroker && layout_.Crowding(partition.replicas, from, to) < crowding) {
          Replace(i, from, to, Goal::kRacks);
        }
      }
    }
  }

  void EvenOutLoad() {
    SetShares();
    // The brokers take turns, so that the first moves of the plan can run in parallel.
    for (bool has_moved = true; has_moved;) {
      has_moved = false;
      for (const int32_t index : active_) {
        shares_[index].is_exhausted.fill(std::vector<bool>(shares_.size()));
      }
      for (std::vector<int32_t> open = active_; !open.empty();) {
        std::erase_if(open, [this](int32_t index) { return !Improve(index); });
        has_moved = has_moved || !open.empty();
      }
    }
  }

  void EvenOutLeaders() {
    double leaders = 0;
    for (const int32_t index : active_) {
      leaders += layout_.load(index).leaders;
    }
    std::vector<Band> bands(shares_.size());
    for (const int32_t index : active_) {
      bands[index] = CountBand(leaders * shares_[index].weight, is_exact_);
    }
    for (bool has_changed = true; has_changed;) {
      has_changed = false;
      for (int32_t i = 0; i < layout_.partition_count(); ++i) {
        has_changed = PreferAnother(i, bands) || has_changed;
      }
    }
  }

 private:
  struct Share {
    double weight = 0;  // the weights of the active brokers add up to 1
    Band bytes;
    Band replicas;
    std::vector<int32_t> hosted;  // partitions, including some that have left
    size_t next = 0;              // where the search in `hosted` continues
    // By direction and broker: no move with that broker has helped in this pass.
    std::array<std::vector<bool>, 2> is_exhausted;
  };

  static bool IsHealthy(const Partition& partition) {
    return !partition.is_busy && !partition.is_held &&
           partition.in_sync.size() == partition.replicas.size();
  }

  bool MayMove(const Partition& partition, int32_t from) const {
    return IsHealthy(partition) && layout_.broker(from).role == Role::kActive &&
           !Has(partition.pinned, from);
  }

  void Replace(int32_t index, int32_t from, int32_t to, Goal goal) {
    Replicas target = layout_.partition(index).replicas;
    std::replace(target.begin(), target.end(), from, to);
    layout_.Apply(index, target, goal);
  }

  void SetShares() {
    const auto capacity = [this](int32_t index) {
      return consent_.by_count ? 1 : static_cast<double>(layout_.broker(index).capacity);
    };
    double total_capacity = 0;
    double bytes = 0;
    double replicas = 0;
    for (const int32_t index : active_) {
      total_capacity += capacity(index);
      bytes += static_cast<double>(layout_.load(index).bytes);
      replicas += layout_.load(index).replicas;
    }
    for (const int32_t index : active_) {
      Share& share = shares_[index];
      share.weight = capacity(index) / total_capacity;
      share.replicas = CountBand(replicas * share.weight, is_exact_);
      if (!consent_.by_count) {
        share.bytes =
            ByteBand(bytes * share.weight, capacity(index) * layout_.cluster().disk_limit);
      }
    }
    for (int32_t i = 0; i < layout_.partition_count(); ++i) {
      for (const int32_t index : layout_.partition(i).replicas) {
        shares_[index].hosted.push_back(i);
      }
    }
  }

  double Distance(int32_t index, int64_t more_bytes, int32_t more_replicas) const {
    const Load& load = layout_.load(index);
    return shares_[index].bytes.Cost(static_cast<double>(load.bytes + more_bytes)) +
           shares_[index].replicas.Cost(load.replicas + more_replicas);
  }

  // Plans one move that brings broker `index` closer to its bands. Returns false if there is none.
  bool Improve(int32_t index) {
    const Share& share = shares_[index];
    const double bytes = share.bytes.Excess(static_cast<double>(layout_.load(index).bytes));
    const double replicas = share.replicas.Excess(layout_.load(index).replicas);
    const auto improve = [&](bool is_by_bytes) {
      const double excess = is_by_bytes ? bytes : replicas;
      return excess != 0 && Exchange(index, is_by_bytes, /*gives=*/excess > 0);
    };
    const bool are_bytes_worse = std::abs(bytes) > std::abs(replicas);
    return improve(are_bytes_worse) || improve(!are_bytes_worse);
  }

  // Moves a replica between broker `index` and the broker that differs most from it.
  bool Exchange(int32_t index, bool is_by_bytes, bool gives) {
    std::vector<bool>& is_exhausted = shares_[index].is_exhausted.at(gives ? 1 : 0);
    const auto level = [&](int32_t i) {
      const Load& load = layout_.load(i);
      return (is_by_bytes ? static_cast<double>(load.bytes) : load.replicas) / shares_[i].weight *
             (gives ? 1 : -1);
    };
    while (true) {
      int32_t partner = index;
      for (const int32_t other : active_) {
        partner = !is_exhausted[other] && level(other) < level(partner) ? other : partner;
      }
      if (partner == index) {
        return false;
      }
      if (gives ? MoveOne(index, partner) : MoveOne(partner, index)) {
        return true;
      }
      is_exhausted[partner] = true;
    }
  }

  // Returns the size of the replicas that would close the gaps in bytes and in counts together.
  double IdealBytes(int32_t from, int32_t to) const {
    const auto gap = [&](Band Share::* band, auto Load::* amount) {
      return static_cast<double>(layout_.load(from).*amount) - (shares_[from].*band).mean -
             static_cast<double>(layout_.load(to).*amount) + (shares_[to].*band).mean;
    };
    return std::max(gap(&Share::bytes, &Load::bytes), 0.0) /
           std::max(gap(&Share::replicas, &Load::replicas), 1.0);
  }

  // Considers the next few replicas whose move would help, and moves the one with the best mix of
  // a suitable size and a better spread of its topic.
  bool MoveOne(int32_t from, int32_t to) {
    Share& source = shares_[from];
    const double before = Distance(from, 0, 0) + Distance(to, 0, 0);
    // By count, all replicas weigh the same, so one test decides for all of them.
    if (consent_.by_count && Distance(from, 0, -1) + Distance(to, 0, 1) >= before - kMinGain) {
      return false;
    }
    const double ideal = IdealBytes(from, to);
    const double usual = source.bytes.mean / source.replicas.mean;
    std::pair<double, int32_t> best(-HUGE_VAL, -1);  // (score, partition)
    int candidates = 0;
    for (size_t left = source.hosted.size(); left > 0 && candidates < kCandidatesPerMove; --left) {
      const int32_t index = source.hosted[source.next++ % source.hosted.size()];
      const Partition& partition = layout_.partition(index);
      const Replicas& replicas = partition.replicas;
      const int64_t bytes = std::max<int64_t>(partition.bytes, 0);
      if (Has(replicas, from) && !Has(replicas, to) && MayMove(partition, from) &&
          layout_.Crowding(replicas, from, to) <= layout_.Crowding(replicas, from, from) &&
          !layout_.CheckReceives(partition, to, consent_).has_value() &&
          Distance(from, -bytes, -1) + Distance(to, bytes, 1) < before - kMinGain) {
        ++candidates;
        const int32_t spread =
            layout_.TopicCount(partition.topic, from) - layout_.TopicCount(partition.topic, to);
        const double misfit =
            consent_.by_count ? 0 : std::abs(static_cast<double>(bytes) - ideal) / usual;
        best = std::max(best, {kSpreadWeight * spread - misfit, index});
      }
    }
    if (candidates > 0) {
      Replace(best.second, from, to, Goal::kLoad);
    }
    return candidates > 0;
  }

  // Changes the preferred leader if that brings the leader counts closer to their bands.
  bool PreferAnother(int32_t index, const std::vector<Band>& bands) {
    const Partition& partition = layout_.partition(index);
    const auto gain = [&](int32_t broker, int32_t change) {
      const Band& band = bands[broker];
      const int32_t leaders = layout_.load(broker).leaders;
      return (band.Cost(leaders) - band.Cost(leaders + change)) * band.mean;
    };
    const int32_t first = partition.replicas.front();
    if (!IsHealthy(partition) || layout_.broker(first).role != Role::kActive) {
      return false;
    }
    for (size_t place = 1; place < partition.replicas.size(); ++place) {
      const int32_t other = partition.replicas[place];
      if (layout_.broker(other).role == Role::kActive && gain(first, -1) + gain(other, 1) > 0.5) {
        Replicas target = partition.replicas;
        std::swap(target.front(), target[place]);
        layout_.Apply(index, target, Goal::kLeaders);
        return true;
      }
    }
    return false;
  }

  Layout& layout_;
  const Consent consent_;
  const bool is_exact_;
  std::vector<int32_t> active_;
  std::vector<Share> shares_;  // by broker
};

}  // namespace

void Rebalance(Layout& layout) {
  Rebalancer rebalancer(layout);
  if (rebalancer.LacksSizes()) {
    layout.plan().lacks_sizes = true;
    return;
  }
  rebalancer.SpreadOverRacks();
  rebalancer.EvenOutLoad();
  rebalancer.EvenOutLeaders();
}

}  // namespace kvorum::balance
