#pragma once

#include <map>
#include <vector>

#include "kvorum/v1/broker.pb.h"
#include "server/shards/assignment.h"
#include "server/shards/node_reports.h"

namespace kvorum::shards {

// Estimates the load of exclusive partitions from the totals that their nodes report. An estimate
// follows its partition to another node. Soft state of the leader. Owned by ShardManager; loop
// thread only.
class PartitionLoads {
 public:
  // Adds the report of an accepted renewal, and returns the estimates for the node's partitions.
  PartitionRates Note(const MetadataImage& image, const v1::ClaimPartitionsRequest& request);
  void ForgetLease(BrokerEpoch lease) { readings_.erase(lease); }
  void ForgetTopic(const Uuid& topic_id) { averages_.erase(topic_id); }

  // Returns the rate of each partition, where one that is not known yet is the mean of the others.
  // The confidence is the mean coverage of the known rates, or 1 if there are none.
  LoadHints Estimate(const Topic& topic, MoveBudget budget) const;

 private:
  // An exponentially weighted average. Dividing by `coverage` corrects for a short history.
  struct Average {
    double sum = 0;
    double coverage = 0;  // from 0 to 1

    // `part` is the weight of the new value, from 0 to 1.
    void Add(double value, double part) {
      sum += part * (value - sum);
      coverage += part * (1 - coverage);
    }
    double value() const { return sum / coverage; }
  };
  // Operators see the recent rate. The planner uses the lasting one, and how much it swings.
  struct Rates {
    Average recent;
    Average lasting;
    Average momentary;
    Average variance;  // of `momentary` around `lasting`
  };
  // A node's last report.
  struct Reading {
    int64_t clock_ms = 0;
    std::map<int64_t, double> totals;  // of its open claims, by token
  };

  std::map<int64_t, double> OpenTotals(const MetadataImage& image,
                                       const v1::ClaimPartitionsRequest& request);
  void AddRates(const MetadataImage& image, BrokerEpoch lease, const Reading& before,
                const Reading& after);

  std::map<BrokerEpoch, Reading> readings_;
  std::map<Uuid, std::vector<Rates>> averages_;  // only for the topics that have had some load
};

}  // namespace kvorum::shards
