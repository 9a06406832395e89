#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "kvorum/v1/broker.pb.h"
#include "server/base/ids.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::controller {

// Collects the log ends that held-back brokers report after a restore, so that the replica with the
// most complete log leads each partition first. This is soft state of about 50 bytes per partition,
// which a new leader collects again. Owned by BrokerSupervisor; loop thread only. Deterministic.
class LogEnds {
 public:
  static constexpr int kMaxInRequest = 10'000;

  // Returns INVALID_REQUEST if the log ends in `request` are invalid.
  static absl::Status Check(const v1::HeartbeatRequest& request);

  // Records the reported log ends of the replicas that `image` assigns to the broker.
  void Add(const v1::HeartbeatRequest& request, const MetadataImage& image);
  // Returns true if `broker` has reported log ends.
  bool Knows(BrokerId broker) const { return speakers_.contains(broker); }
  bool empty() const { return speakers_.empty(); }

  // Returns the broker that reported the most complete log, preferring `last_known_leader` in a
  // tie. Returns nullopt if no broker has reported this partition.
  std::optional<BrokerId> MostComplete(const PartitionKey& key, BrokerId last_known_leader) const;

  void Clear();

 private:
  struct Best {
    int32_t leader_epoch = -1;
    int64_t log_end_offset = -1;
    BrokerList holders;  // the brokers that reported this log end
  };

  absl::btree_map<PartitionKey, Best> best_;
  std::set<BrokerId> speakers_;
};

}  // namespace kvorum::controller
