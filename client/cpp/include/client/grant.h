#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "kvorum/v1/metadata.pb.h"

namespace kvorum::client {

// One period in which a node serves a partition.
struct Grant {
  std::string topic;
  int32_t partition = 0;
  // The fencing token, which is higher for each later grant of the partition. On a replicated topic
  // it is the leader epoch.
  int64_t token = 0;

  // Returns a precondition that holds while this grant of an exclusive topic lasts.
  v1::Precondition guard() const {
    v1::Precondition precondition;
    precondition.mutable_claim()->set_topic(topic);
    precondition.mutable_claim()->set_partition_index(partition);
    precondition.mutable_claim()->set_token(token);
    return precondition;
  }

  friend auto operator<=>(const Grant&, const Grant&) = default;
};

// A partition that a node is about to own. It gives no permission to serve or change the partition.
struct Shard {
  std::string topic;
  int32_t partition = 0;
  int32_t partition_count = 0;  // of the topic

  friend auto operator<=>(const Shard&, const Shard&) = default;
};

}  // namespace kvorum::client
