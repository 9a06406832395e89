#pragma once

#include <map>
#include <memory>
#include <set>

#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/base/persistent_map.h"
#include "server/base/time.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The state of one node at its last renewal. See NodeProgress.
struct NodeReport {
  struct Unserved {
    v1::PartitionOwner::State state = v1::PartitionOwner::STATE_UNSPECIFIED;
    TimePoint since{};  // in any such state
  };

  // Returns STATE_OPEN if the partition is not listed as unserved.
  v1::PartitionOwner::State StateOf(const PartitionKey& partition) const;

  std::map<PartitionKey, Unserved> unserved;
  std::set<int64_t> stalled_tokens;
  bool is_blocked = false;
};

// The last report for each lease. Soft state of the leader. A copy is cheap, and any thread can
// read it.
class NodeReports {
 public:
  explicit NodeReports(Duration max_lease = Duration::max()) : max_lease_(max_lease) {}

  // Stores the report of an accepted call. `image` includes the call's records. Returns true if the
  // report can change the assignment.
  bool Note(TimePoint now, const MetadataImage& image, const v1::ClaimPartitionsRequest& request,
            const v1::ClaimPartitionsResponse& response);
  void Forget(BrokerEpoch lease) { by_lease_.Erase(lease); }
  // Sets the time at which durations end.
  void Advance(TimePoint now) { now_ = now; }

  // Returns null if the lease has not been renewed at this leader.
  const NodeReport* Find(BrokerEpoch lease) const;
  v1::PartitionOwner DescribeOwner(const MetadataImage& image, const Topic& topic,
                                   int32_t index) const;
  // Adds the unserved partitions and the leases that exceed the limit.
  void AddProblems(const MetadataImage& image, v1::DataPlaneStatus& status) const;

 private:
  Duration max_lease_;
  TimePoint now_{};
  PersistentMap<BrokerEpoch, std::shared_ptr<const NodeReport>> by_lease_;
};

}  // namespace kvorum
