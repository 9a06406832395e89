#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace kvorum::client::cli {

struct BrokerShare {
  enum class Part {
    kBalanced,  // gives and takes replicas
    kResting,   // keeps what it has and gets no more
    kEmptied,   // gives all away
  };
  Part part = Part::kEmptied;
  std::string state = "not registered";  // why it has that part, for people
  std::string rack;
  int replicas = 0;
  int leaders = 0;  // partitions whose first replica it has
};

struct PlacedPartition {
  std::string topic;
  int32_t index = 0;
  std::vector<int32_t> replicas;  // preferred leader first; never empty
  bool is_movable = true;
  std::vector<std::string> reasons;  // one for each change, for people
};

// Where the replicas are, or shall be. Plain value.
struct ReplicaLayout {
  std::map<int32_t, BrokerShare> brokers;
  std::vector<PlacedPartition> partitions;

  // Adds `partition` and counts it for its brokers.
  void Add(PlacedPartition partition);
  // Racks count only if every balanced broker names one.
  bool HasRacks() const;
};

// Changes at most `max_changed` partitions, with these aims in this order: emptied brokers have
// nothing; each partition is spread over the racks; brokers have equally many replicas; and equally
// many preferred leaders. Greedy: it ends when no single change helps. Pure.
ReplicaLayout Balance(ReplicaLayout layout, int max_changed);

}  // namespace kvorum::client::cli
