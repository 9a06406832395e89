#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::publish {

// Returns the replicas of a partition, or none if `topic` is null or has no such partition.
BrokerList ReplicasOf(const Topic* topic, int32_t index);

// The topics and partitions that the records of one commit speak of, before and after it. Looked up
// once for all filters: a broker that fails touches tens of thousands, and every broker has a
// filter. Borrows both images.
class TouchedTopics {
 public:
  // Of one partition; none where it does not exist.
  struct Replicas {
    BrokerList before;
    BrokerList after;
  };
  struct Change {
    const Topic* before = nullptr;  // null where it does not exist
    const Topic* after = nullptr;
    std::map<int32_t, Replicas> moved;  // the partitions whose replicas differ
  };
  // What one record speaks of.
  struct Subject {
    const Change* topic = nullptr;  // null: of none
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
