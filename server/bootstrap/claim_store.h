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

// Persists this directory's identity claim and answers the claims of other voters, both before and
// after confirmation. Every change is synced before it is reported. Owned by the composition root.
// Thread-safe.
class ClaimStore {
 public:
  // Opens the claim of a formatted directory. Returns DataLoss if the claim is missing or damaged.
  static absl::StatusOr<std::unique_ptr<ClaimStore>> Open(const std::string& data_dir,
                                                          const MetaProperties& properties);

  // Callbacks into the quorum that this node has joined. They are called on any thread.
  struct Quorum {
    std::function<bool(const ReplicaKey&)> is_voter;  // also true if it might be one
    // Called when an empty directory claims the identity of an earlier one.
    std::function<void(const ReplicaKey&)> on_forgotten;
  };
  void Join(Quorum quorum) EXCLUDES_LOCK(mutex_);

  // Answers another voter's claim. Returns INCONSISTENT_CLUSTER_ID if the caller was formatted for
  // another cluster, and an error if the claim cannot be stored.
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
  // Returns true if a directory that claims `replica` can be the first with that identity.
  bool MayBeFirst(const ReplicaKey& replica) const EXCLUDES_LOCK(mutex_);
  void TellOfForgotten(const ReplicaKey& replica, const std::string& birth_id)
      EXCLUDES_LOCK(mutex_);

  const std::string data_dir_;
  const MetaProperties properties_;
  const std::set<ReplicaKey> others_;  // the other initial voters
  mutable Mutex mutex_;  // held while the file is written, so unsynced state is never reported
  IdentityClaim birth_ GUARDED_BY(mutex_);
  std::set<std::string> logged_ GUARDED_BY(mutex_);  // birth ids of forgotten disks
  Quorum quorum_ GUARDED_BY(mutex_);                 // empty until the identity is confirmed
};

v1::BirthState ToProto(ClaimState state);

}  // namespace kvorum
