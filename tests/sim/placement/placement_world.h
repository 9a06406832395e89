#pragma once

#include <map>
#include <memory>
#include <vector>

#include "server/base/random.h"
#include "server/controller/active_controller.h"

namespace kvorum::sim {

struct PlacementSetup {
  enum Skew : uint8_t { kLogNormal, kZipf, kEqual };

  int partition_count = 0;
  int node_count = 0;  // their capacities are 1, 2 and 4 in turn
  Skew skew = kLogNormal;
  double drift = 0.3;  // the standard deviation of the logarithm of a rate after one hour
  bool levels_by_load = true;
  double swing = 0;  // each minute, each rate is this part higher or lower, at random
  double unit = 1;   // multiplies the reported loads
  uint64_t seed = 1;
};

// One real controller whose log commits at once, and nodes that open partitions at once and report
// their loads with 30% noise. Deterministic, except for `longest_round_ms`.
class PlacementWorld : private controller::LogAppender {
 public:
  // The use of a node is its part of the load divided by its part of the capacity.
  struct Figures {
    double peak_use = 0;     // of the busiest node, averaged over the time
    double lower_bound = 0;  // the same for the hottest partition on a largest node, and at least 1
    double moved_percent = 0;
    double longest_round_ms = 0;  // in CPU time
  };

  explicit PlacementWorld(const PlacementSetup& setup);

  Figures Run(Duration time);
  void FailOver();

 private:
  struct Node {
    v1::ClaimPartitionsRequest request;
    std::map<int64_t, int32_t> partitions;  // by token
    std::map<int64_t, double> totals;
  };

  Offset log_end_offset() const override { return log_end_; }
  void Append(Now /*now*/, Epoch /*epoch*/, int32_t record_count,
              std::shared_ptr<const std::string> /*payload*/) override {
    log_end_ += record_count;
  }
  void Commit();
  controller::CommandReply Call(const controller::Command& command);
  void CreateTopic();
  void AddNode(int number);
  double DrawNormal();
  double RateOfUnitCapacity() const;
  // Returns true if the node has more to report.
  bool Renew(Node& node);
  void Swing();
  void Step();

  const PlacementSetup setup_;
  Random random_;
  Now now_{TimePoint(std::chrono::seconds(1'000)), 5'000'000};
  Offset log_end_{1};
  std::shared_ptr<const MetadataImage> committed_;
  controller::ActiveController controller_;
  std::vector<double> rates_;
  std::vector<double> swings_;  // the factors that `rates_` include
  Random swing_random_;         // so that moves do not change the swings
  std::vector<Node> nodes_;
  Figures figures_;  // its first two members are sums until Run returns
};

}  // namespace kvorum::sim
