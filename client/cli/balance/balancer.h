#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace kvorum::client::cli {

struct BrokerShare {
  enum class Part {
    kBalanced,  // can gain and lose replicas
    kResting,   // keeps its replicas and gains none
    kEmptied,   // loses all of its replicas
  };
  Part part = Part::kEmptied;
  std::string state = "not registered";  // human-readable reason for `part`
  std::string rack;
  int replicas = 0;
  int leaders = 0;                    // partitions of which it is the preferred leader
  std::set<std::string> topics = {};  // that it serves; empty means all
};

struct PlacedPartition {
  std::string topic;
  int32_t index = 0;
  std::vector<int32_t> replicas;  // preferred leader first; never empty
  bool is_movable = true;
  std::vector<std::string> reasons;  // one human-readable reason for each change
};

// The current or proposed placement of replicas.
struct ReplicaLayout {
  std::map<int32_t, BrokerShare> brokers;
  std::vector<PlacedPartition> partitions;

  // Adds `partition` and counts it for its brokers.
  void Add(PlacedPartition partition);
  // Adds `change` to the counts of the partition's brokers.
  void Count(const PlacedPartition& partition, int change);
  // Returns true if every balanced broker has a rack. Racks are ignored otherwise.
  bool HasRacks() const;
};

// Returns a layout in which at most `max_changed` partitions differ. The goals, in order of
// priority, are to clear the emptied brokers, to spread each partition over the racks, to even out
// the replicas of each topic and of all topics, and to even out the preferred leaders. It uses the
// controller's planner without sizes.
ReplicaLayout Balance(ReplicaLayout layout, int max_changed);

}  // namespace kvorum::client::cli
