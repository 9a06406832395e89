#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "client/common/balance/layout.h"

namespace kvorum::balance {

// The fair share of each active broker. Each partition is spread over the racks as evenly as
// possible. Within that rule, racks and their brokers divide the load by disk size.
class Shares {
 public:
  // With `by_count`, all disks count as equal.
  Shares(const Layout& layout, bool by_count);

  double bytes(int32_t broker) const { return bytes_[broker]; }
  double replicas(int32_t broker) const { return replicas_[broker]; }
  double ReplicasOf(int32_t topic, int32_t broker) const;

 private:
  // Partitions have the same shape if they have as many replicas on active brokers, and their other
  // replicas are in the same racks.
  struct Shape {
    std::vector<double> fractions;  // by broker: of these partitions, those that it should hold
    double partitions = 0;
    double bytes = 0;
  };

  std::vector<Shape> shapes_;
  std::vector<std::map<size_t, int32_t>> topics_;  // by topic and shape: the number of partitions
  std::vector<double> bytes_;                      // by broker
  std::vector<double> replicas_;
};

}  // namespace kvorum::balance
