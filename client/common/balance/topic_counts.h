#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace kvorum::balance {

// A sparse table with a count for each topic and broker.
class TopicCounts {
 public:
  explicit TopicCounts(int32_t topics) : rows_(topics) {}

  int32_t Get(int32_t topic, int32_t broker) const {
    const Row& row = rows_[topic];
    const auto at = std::lower_bound(row.begin(), row.end(), std::pair(broker, 0));
    return at == row.end() || at->first != broker ? 0 : at->second;
  }

  void Add(int32_t topic, int32_t broker, int32_t change) {
    Row& row = rows_[topic];
    auto at = std::lower_bound(row.begin(), row.end(), std::pair(broker, 0));
    if (at == row.end() || at->first != broker) {
      at = row.emplace(at, broker, 0);
    }
    at->second += change;
  }

 private:
  using Row = std::vector<std::pair<int32_t, int32_t>>;  // sorted (broker, count)

  std::vector<Row> rows_;
};

}  // namespace kvorum::balance
