#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "client/common/balance/layout.h"

namespace kvorum::balance {

// The fair share of each active broker. Each partition is spread over the racks as evenly as
// possible. Within that rule, racks and their eligible brokers divide the load by disk size.
//
// A partition is bulky if it is excluded or too large to be spread evenly. A broker with more than
// its share of bulky partitions needs fewer of the others, so each count also has an adjusted
// share. Those are valid until a bulky partition moves.
class Shares {
 public:
  // With `by_count`, all disks count as equal.
  Shares(const Layout& layout, bool by_count);

  double bytes(int32_t broker) const { return bytes_[broker]; }
  double replicas(int32_t broker) const { return replicas_[broker]; }
  double ReplicasOf(int32_t topic, int32_t broker) const;

  bool is_bulky(int32_t partition) const { return is_bulky_[partition]; }
  // Returns the multiple of its share of each topic with which a broker has its share of the bytes.
  double adjustment(int32_t broker) const { return adjustments_[broker]; }
  double adjusted_replicas(int32_t broker) const { return adjusted_replicas_[broker]; }

 private:
  // Partitions have the same shape if they are in one group, have as many replicas on its members,
  // and their other replicas are in the same racks.
  struct Shape {
    std::vector<double> fractions;  // by broker: of these partitions, those that it should hold
    double partitions = 0;
    double bytes = 0;
    double bulky_partitions = 0;
    double bulky_bytes = 0;
  };

  void Adjust(const Layout& layout, const std::vector<size_t>& shape_of_partition);

  std::vector<Shape> shapes_;
  std::vector<std::map<size_t, int32_t>> topics_;  // by topic and shape: the number of partitions
  std::vector<double> bytes_;                      // by broker
  std::vector<double> replicas_;
  std::vector<double> adjustments_;
  std::vector<double> adjusted_replicas_;
  std::vector<bool> is_bulky_;  // by partition
};

}  // namespace kvorum::balance
