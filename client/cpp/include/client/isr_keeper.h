#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "client/controller_client.h"
#include "client/grant.h"
#include "client/metadata_cache.h"

namespace kvorum::client {

// Maintains the in-sync replicas (ISR) of the partitions that one broker leads, and calls
// AlterPartition on its own thread. The client must outlive it. Thread-safe.
class IsrKeeper {
 public:
  struct Changes {
    std::vector<Grant> gained;
    std::set<Grant> lost;
  };

  // Covers all replicated topics if `topics` is empty.
  IsrKeeper(ControllerClient& client, int32_t broker_id, std::set<std::string> topics = {});
  ~IsrKeeper();

  // Takes newer metadata, and returns how the leaderships changed. ReplicatedNode calls it itself.
  Changes Update(const MetadataSnapshot& snapshot, int64_t broker_epoch);

  // Returns the brokers that must have a write before it is acknowledged, including this one.
  // Returns nullopt if the grant has ended, the leader is recovering, or the ISR is below its
  // minimum.
  std::optional<std::set<int32_t>> RequiredReplicas(const Grant& grant) const;

  // A report is ignored while another change of the partition is pending, so repeat it for as long
  // as it is true. A follower has caught up if its process of `follower_epoch` has every write for
  // which RequiredReplicas was called, even one that is not acknowledged yet.
  void CaughtUp(const Grant& grant, int32_t follower, int64_t follower_epoch);
  void Lagging(const Grant& grant, int32_t follower);
  // Reports that the leader has repaired its data after an unclean election.
  void Recovered(const Grant& grant);
  // Reports all leaders as recovered and all active replicas as caught up. Only a broker that
  // stores no data may call it.
  void AdmitActiveReplicas();

 private:
  using Members = std::map<int32_t, int64_t>;  // broker epochs by id; -1 is not checked
  // It can take effect for as long as the partition epoch stays the same.
  struct Proposal {
    v1::AlterPartitionRequest::Item item;
    bool is_answered = false;
  };
  struct Leadership {
    std::string topic_id;
    CachedPartition partition;
    size_t min_isr = 1;
    std::shared_ptr<Proposal> proposal;
  };
  using Batch = std::vector<std::pair<Grant, std::shared_ptr<Proposal>>>;

  std::map<Grant, Leadership> FindLeaderships(const MetadataSnapshot& snapshot,
                                              int64_t broker_epoch) const;
  void Run();
  // These need the lock.
  void Propose(const Grant& grant, const Members& joining, std::optional<int32_t> leaving,
               bool has_recovered);
  Batch Unanswered() const;
  void NoteResults(const Batch& batch, const v1::AlterPartitionResponse& response);

  ControllerClient& client_;
  const int32_t broker_id_;
  const std::set<std::string> topics_;

  mutable std::mutex mutex_;  // guards all below
  std::condition_variable wake_;
  std::map<Grant, Leadership> leaderships_;
  Members active_;
  uint64_t generation_ = 0;
  int64_t broker_epoch_ = -1;
  bool is_closed_ = false;

  std::thread thread_;
};

}  // namespace kvorum::client
