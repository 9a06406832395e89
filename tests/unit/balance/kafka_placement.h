#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "server/base/random.h"

namespace kvorum::balance {

// Models Kafka's StripedReplicaPlacer for a topic with three replicas. The racks and the brokers of
// each rack are rings with random starts, which advance by one for each partition. They are
// shuffled after as many partitions as there are brokers. REQUIRES: the racks have equal sizes.
inline std::vector<std::vector<int32_t>> PlaceAsKafka(
    const std::map<char, std::vector<int32_t>>& members, size_t partitions, Random& random) {
  const auto shuffle = [&random](auto& items) {
    for (size_t i = items.size(); i > 1; --i) {
      std::swap(items[i - 1], items[random.Below(i)]);
    }
  };
  std::vector<std::pair<std::vector<int32_t>, size_t>> racks;  // (brokers, start)
  racks.reserve(members.size());
  for (const auto& [name, ids] : members) {
    racks.emplace_back(ids, random.Below(ids.size()));
  }
  const size_t first_rack = random.Below(racks.size());
  std::vector<std::vector<int32_t>> placed(partitions);
  for (size_t index = 0; index < partitions; ++index) {
    if (index > 0 && index % (racks.size() * racks[0].first.size()) == 0) {
      shuffle(racks);
      for (auto& [ids, start] : racks) {
        shuffle(ids);
      }
    }
    for (size_t replica = 0; replica < 3; ++replica) {
      const auto& [ids, start] = racks[(first_rack + index + replica) % racks.size()];
      placed[index].push_back(ids[(start + index + replica / racks.size()) % ids.size()]);
    }
  }
  return placed;
}

}  // namespace kvorum::balance
