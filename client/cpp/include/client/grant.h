#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <tuple>

#include "kvorum/v1/metadata.pb.h"

namespace kvorum::client {

// One period in which a node serves a partition.
struct Grant {
  std::string topic;
  int32_t partition = 0;
  // The fencing token, which is higher for each later grant of the partition. On a replicated topic
  // it is the leader epoch.
  int64_t token = 0;
  std::string topic_id = {};  // of a replicated topic; comparisons ignore it

  // Returns a precondition that holds while this grant lasts.
  v1::Precondition guard() const {
    v1::Precondition precondition;
    if (!topic_id.empty()) {
      precondition.mutable_partition_leader()->set_topic_id(topic_id);
      precondition.mutable_partition_leader()->set_partition_index(partition);
      precondition.mutable_partition_leader()->set_leader_epoch(static_cast<int32_t>(token));
      return precondition;
    }
    precondition.mutable_claim()->set_topic(topic);
    precondition.mutable_claim()->set_partition_index(partition);
    precondition.mutable_claim()->set_token(token);
    return precondition;
  }

  friend std::strong_ordering operator<=>(const Grant& a, const Grant& b) {
    return std::tie(a.topic, a.partition, a.token) <=> std::tie(b.topic, b.partition, b.token);
  }
  friend bool operator==(const Grant& a, const Grant& b) { return std::is_eq(a <=> b); }
};

// A partition that a node is about to own. It gives no permission to serve or change the partition.
struct Shard {
  std::string topic;
  int32_t partition = 0;
  int32_t partition_count = 0;  // of the topic

  friend auto operator<=>(const Shard&, const Shard&) = default;
};

}  // namespace kvorum::client
