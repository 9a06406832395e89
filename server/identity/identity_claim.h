#pragma once

#include <map>
#include <set>

#include "server/base/ids.h"
#include "storage/types/claim_record.h"

namespace kvorum {

// A voter's reply to an identity claim: its own disk id, and whether it has recorded the sender's.
struct ClaimAnswer {
  enum class Place {
    kYours,      // the sender's disk is the first one seen for its identity
    kYoursLate,  // the same, but the replying disk was confirmed before it saw it
    kAnothers,   // another disk was seen first
  };

  Uuid birth_id;  // of the answering disk
  ClaimState state = ClaimState::kPending;
  bool came_late = false;
  Place place = Place::kAnothers;

  friend bool operator==(const ClaimAnswer&, const ClaimAnswer&) = default;
};

// Decides when a directory that was formatted from a voter list may vote. Each voter permanently
// records the first disk id that it sees for every other voter, and a directory is confirmed when
// all others have recorded it. A second disk with the same identity is therefore superseded,
// whichever voter it asks. README.md has the rules and reasons. Uses no clock, thread or I/O. Not
// thread-safe.
class IdentityClaim {
 public:
  // `others` is the voter list without this voter.
  IdentityClaim(std::set<ReplicaKey> others, ClaimRecord stored);

  // Handles a claim from another voter, or from an identity that no voter ever had. wanted() must
  // be stored before the claim is answered.
  void OnQuestion(const ReplicaKey& from, const Uuid& birth_id);
  // Returns the reply to a claim. Its place is kAnothers unless `birth_id` is recorded for `from`.
  ClaimAnswer AnswerTo(const ReplicaKey& from, const Uuid& birth_id) const;

  void OnAnswer(const ReplicaKey& from, const ClaimAnswer& answer);
  // Stops waiting for `other`, which has been unreachable for too long. That counts only if a voter
  // is confirmed already. The wait resumes when another voter makes contact.
  void OnSilence(const ReplicaKey& other);

  // Returns the state that must be durable before it takes effect.
  const ClaimRecord& wanted() const { return wanted_; }
  bool must_store() const { return wanted_ != stored_; }
  // Called once wanted() is synced to disk.
  void OnStored();

  const ClaimRecord& record() const { return stored_; }
  bool is_born() const { return told().state == ClaimState::kConfirmed; }
  bool is_forgotten() const { return told().state == ClaimState::kSuperseded; }
  // Returns the voters that have not yet confirmed that they recorded this directory.
  std::set<ReplicaKey> awaited() const;

 private:
  const ClaimRecord& told() const;
  void WriteDown(const ReplicaKey& replica, const Uuid& birth_id, bool is_born);
  bool KnowsThisDisk(const ReplicaKey& other) const;
  bool CanConfirm() const;
  void Decide();

  std::set<ReplicaKey> others_;
  ClaimRecord stored_;
  ClaimRecord wanted_;
  std::map<ReplicaKey, ClaimAnswer> answers_;  // the latest from each voter
  std::set<ReplicaKey> silent_;
};

}  // namespace kvorum
