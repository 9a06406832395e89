#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/base/mutex.h"
#include "server/identity/identity_claim.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// The birth of this node's disk with its file, and what the other voters ask about it: while it is
// unborn, and as long as it lives. What the birth wants is synced before anybody is told of it.
// Owned by the composition root; any thread.
class ClaimStore {
 public:
  // Of a formatted directory. DataLoss if which disk it is can't be told.
  static absl::StatusOr<std::unique_ptr<ClaimStore>> Open(const std::string& data_dir,
                                                          const MetaProperties& properties);

  // The quorum that this node takes part in. Called on any thread.
  struct Quorum {
    std::function<bool(const ReplicaKey&)> is_voter;  // or may be
    // An empty disk came under an identity that an earlier one had.
    std::function<void(const ReplicaKey&)> on_forgotten;
  };
  void Join(Quorum quorum) EXCLUDES_LOCK(mutex_);

  // INCONSISTENT_CLUSTER_ID for who was formatted for another cluster. An error, too, if what it
  // must not forget can't be written.
  absl::StatusOr<v1::BirthResponse> Answer(const v1::BirthRequest& request) EXCLUDES_LOCK(mutex_);

  v1::BirthRequest Question() const EXCLUDES_LOCK(mutex_);
  void OnAnswer(const ReplicaKey& from, const v1::BirthResponse& response) EXCLUDES_LOCK(mutex_);
  void OnSilence(const std::set<ReplicaKey>& others) EXCLUDES_LOCK(mutex_);

  ClaimState state() const EXCLUDES_LOCK(mutex_);
  std::set<ReplicaKey> awaited() const EXCLUDES_LOCK(mutex_);

 private:
  ClaimStore(std::string data_dir, const MetaProperties& properties, ClaimRecord record);

  absl::Status Store() REQUIRES_LOCK(mutex_);
  absl::Status CheckAsker(const v1::BirthRequest& request) const;
  // True if a disk under the identity `replica` may be the first one of it.
  bool MayBeFirst(const ReplicaKey& replica) const EXCLUDES_LOCK(mutex_);
  void TellOfForgotten(const ReplicaKey& replica, const std::string& birth_id)
      EXCLUDES_LOCK(mutex_);

  const std::string data_dir_;
  const MetaProperties properties_;
  const std::set<ReplicaKey> others_;  // of the list
  mutable Mutex mutex_;  // held while the file is written: nobody is told what is not synced
  IdentityClaim birth_ GUARDED_BY(mutex_);
  std::set<std::string> logged_ GUARDED_BY(mutex_);  // birth ids of forgotten disks
  Quorum quorum_ GUARDED_BY(mutex_);                 // empty before the disk is born
};

v1::BirthState ToProto(ClaimState state);

}  // namespace kvorum
