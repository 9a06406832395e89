#include "client/common/balance/shares.h"

#include <algorithm>
#include <numeric>
#include <tuple>

namespace kvorum::balance {
namespace {

// A bulky partition exceeds both this part of a broker's bytes and this multiple of its mean
// replica.
constexpr double kBulkyPart = 0.1;
constexpr double kBulkyOverMean = 3;
constexpr double kMaxAdjustment = 2;

struct Portion {
  double weight = 0;
  double least = 0;
  double most = 1;
};

// Divides `total` in proportion to the weights, as far as the bounds allow.
std::vector<double> Divide(double total, const std::vector<Portion>& portions) {
  double low = 0;
  double high = 0;  // of the amount for each unit of weight
  for (const Portion& portion : portions) {
    high = std::max(high, portion.most / portion.weight);
  }
  std::vector<double> parts(portions.size());
  constexpr int kBisections = 100;
  for (int i = 0; i < kBisections; ++i) {
    const double middle = (low + high) / 2;
    std::ranges::transform(portions, parts.begin(), [middle](const Portion& portion) {
      return std::clamp(middle * portion.weight, portion.least, portion.most);
    });
    (std::accumulate(parts.begin(), parts.end(), 0.0) < total ? low : high) = middle;
  }
  return parts;
}

// Returns each broker's fraction of `count` replicas, given further replicas in `taken_racks`.
std::vector<double> FractionsOf(const Layout& layout, bool by_count, int32_t group, int count,
                                const Replicas& taken_racks) {
  const auto weight = [&](int32_t broker) { return by_count ? 1 : layout.weight(broker); };
  std::map<int32_t, std::vector<int32_t>> racks;
  for (const int32_t broker : layout.members(group)) {
    racks[layout.rack(broker)].push_back(broker);
  }
  // Raise the number of replicas that a rack may have until all fit.
  std::vector<Portion> portions;
  for (int64_t level = 1, places = -1; places < count; ++level) {
    portions.clear();
    places = 0;
    for (const auto& [rack, brokers] : racks) {
      const int64_t open = level - std::ranges::count(taken_racks, rack);
      const auto most = std::clamp<int64_t>(open, 0, std::ssize(brokers));
      const auto least = std::clamp<int64_t>(open - 1, 0, most);
      portions.push_back({0, static_cast<double>(least), static_cast<double>(most)});
      for (const int32_t broker : brokers) {
        portions.back().weight += weight(broker);
      }
      places += most;
    }
  }
  const std::vector<double> of_racks = Divide(count, portions);
  std::vector<double> fractions(layout.broker_count());
  auto of_rack = of_racks.begin();
  for (const auto& [rack, brokers] : racks) {
    portions.clear();
    for (const int32_t broker : brokers) {
      portions.push_back({.weight = weight(broker)});
    }
    const std::vector<double> parts = Divide(*of_rack++, portions);
    for (size_t i = 0; i < brokers.size(); ++i) {
      fractions[brokers[i]] = parts[i];
    }
  }
  return fractions;
}

}  // namespace

Shares::Shares(const Layout& layout, bool by_count)
    : topics_(layout.topic_count()),
      bytes_(layout.broker_count()),
      replicas_(layout.broker_count()),
      adjustments_(layout.broker_count(), 1),
      is_bulky_(layout.partition_count()) {
  std::vector<size_t> shape_of_partition;
  std::map<std::tuple<int32_t, int, Replicas>, size_t> known;
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    const int32_t topic = layout.partition(i).topic;
    const int32_t group = layout.group(topic);
    int count = 0;
    Replicas taken_racks;
    for (const int32_t replica : layout.target(i)) {
      if (layout.IsMember(topic, replica)) {
        ++count;
      } else {
        taken_racks.push_back(layout.rack(replica));
      }
    }
    std::ranges::sort(taken_racks);
    const size_t shape =
        known.try_emplace({group, count, taken_racks}, shapes_.size()).first->second;
    if (shape == shapes_.size()) {
      shapes_.push_back({.fractions = FractionsOf(layout, by_count, group, count, taken_racks)});
    }
    shape_of_partition.push_back(shape);
    ++shapes_[shape].partitions;
    shapes_[shape].bytes += static_cast<double>(BytesOf(layout.partition(i)));
    ++topics_[topic][shape];
  }
  for (const Shape& shape : shapes_) {
    for (const int32_t broker : layout.active()) {
      bytes_[broker] += shape.bytes * shape.fractions[broker];
      replicas_[broker] += shape.partitions * shape.fractions[broker];
    }
  }
  adjusted_replicas_ = replicas_;
  if (!by_count) {
    Adjust(layout, shape_of_partition);
  }
}

void Shares::Adjust(const Layout& layout, const std::vector<size_t>& shape_of_partition) {
  std::vector<Load> bulky(layout.broker_count());
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    const Partition& partition = layout.partition(i);
    const auto bytes = static_cast<double>(BytesOf(partition));
    is_bulky_[i] = partition.is_excluded || std::ranges::any_of(layout.target(i), [&](int32_t on) {
                     return layout.IsMember(partition.topic, on) &&
                            bytes > kBulkyPart * bytes_[on] &&
                            bytes * replicas_[on] > kBulkyOverMean * bytes_[on];
                   });
    if (!is_bulky_[i]) {
      continue;
    }
    ++shapes_[shape_of_partition[i]].bulky_partitions;
    shapes_[shape_of_partition[i]].bulky_bytes += bytes;
    for (const int32_t broker : layout.target(i)) {
      if (layout.IsEligible(partition.topic, broker)) {
        ++bulky[broker].replicas;
        bulky[broker].bytes += BytesOf(partition);
      }
    }
  }
  for (const int32_t broker : layout.active()) {
    double other_bytes = bytes_[broker];
    double other_replicas = replicas_[broker];
    for (const Shape& shape : shapes_) {
      other_bytes -= shape.bulky_bytes * shape.fractions[broker];
      other_replicas -= shape.bulky_partitions * shape.fractions[broker];
    }
    // Topics stay even if they are too small to make up for a bulky partition.
    if (other_bytes > kBulkyPart * bytes_[broker]) {
      const double missing = bytes_[broker] - static_cast<double>(bulky[broker].bytes);
      adjustments_[broker] = std::clamp(missing / other_bytes, 0.0, kMaxAdjustment);
    }
    adjusted_replicas_[broker] = bulky[broker].replicas + adjustments_[broker] * other_replicas;
  }
}

double Shares::ReplicasOf(int32_t topic, int32_t broker) const {
  double share = 0;
  for (const auto& [shape, partitions] : topics_[topic]) {
    share += partitions * shapes_[shape].fractions[broker];
  }
  return share;
}

}  // namespace kvorum::balance
