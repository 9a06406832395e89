#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::publish {

// Returns the replicas of a partition, or none if `topic` is null or has no such partition.
BrokerList ReplicasOf(const Topic* topic, int32_t index);

// The topics and partitions that one commit touches, before and after it. They are looked up once
// for all filters, because a broker failure touches tens of thousands and every broker has a
// filter. Borrows both images.
class TouchedTopics {
 public:
  // The replicas of one partition. A list is empty if the partition does not exist.
  struct Replicas {
    BrokerList before;
    BrokerList after;
  };
  struct Change {
    const Topic* before = nullptr;  // null where it does not exist
    const Topic* after = nullptr;
    std::map<int32_t, Replicas> moved;  // the partitions whose replicas differ
  };
  // The topic and partition that one record refers to.
  struct Subject {
    const Change* topic = nullptr;  // null if the record has no topic
    bool is_partition = false;
    Replicas replicas;
  };

  TouchedTopics(const std::vector<v1::MetadataRecord>& records, const MetadataImage& before,
                const MetadataImage& after);
  TouchedTopics(const TouchedTopics&) = delete;
  TouchedTopics& operator=(const TouchedTopics&) = delete;

  const std::map<Uuid, Change>& topics() const { return topics_; }
  const Subject& OfRecord(size_t index) const { return subjects_[index]; }

 private:
  std::map<Uuid, Change> topics_;
  std::vector<Subject> subjects_;
};

}  // namespace kvorum::publish
