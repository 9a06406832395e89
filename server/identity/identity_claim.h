#pragma once

#include <map>
#include <set>

#include "server/base/ids.h"
#include "storage/types/claim_record.h"

namespace kvorum {

// What a voter answers another one that asks "which disk are you, and do you know me?"
struct ClaimAnswer {
  enum class Place {
    kYours,      // the asking disk is the first that was seen in its place
    kYoursLate,  // so it is, but the answering disk was born before it saw it
    kAnothers,   // an earlier disk was there
  };

  Uuid birth_id;  // of the answering disk
  ClaimState state = ClaimState::kPending;
  bool came_late = false;
  Place place = Place::kAnothers;

  friend bool operator==(const ClaimAnswer&, const ClaimAnswer&) = default;
};

// Decides when a disk that was formatted from a list of voters may vote. Each voter writes down,
// once, the first disk that it sees in each other's place; a disk is born when all others have
// written it down. So a second disk under the same identity finds its place taken, whoever of the
// others it asks, and is forgotten. Rules and reasons: README.md. Pure: no clock, no thread, no
// I/O; used by one thread at a time.
class IdentityClaim {
 public:
  // `others`: the voters of the list without this one.
  IdentityClaim(std::set<ReplicaKey> others, ClaimRecord stored);

  // A disk asks: another voter's, or one under an identity that no voter ever had. What is wanted
  // must be stored before it is answered.
  void OnQuestion(const ReplicaKey& from, const Uuid& birth_id);
  // To who was never written down: that an earlier disk was there.
  ClaimAnswer AnswerTo(const ReplicaKey& from, const Uuid& birth_id) const;

  void OnAnswer(const ReplicaKey& from, const ClaimAnswer& answer);
  // Nothing was heard of `other` for so long that it need not be waited for, until one more voter
  // is heard: then those that are started late may follow.
  void OnSilence(const ReplicaKey& other);

  // What must be on disk before anything follows from it.
  const ClaimRecord& wanted() const { return wanted_; }
  bool must_store() const { return wanted_ != stored_; }
  // wanted() is synced.
  void OnStored();

  const ClaimRecord& record() const { return stored_; }
  bool is_born() const { return told().state == ClaimState::kConfirmed; }
  bool is_forgotten() const { return told().state == ClaimState::kSuperseded; }
  // The others who have not yet said that they have written this disk down.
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
  std::map<ReplicaKey, ClaimAnswer> answers_;  // the last of each
  std::set<ReplicaKey> silent_;
};

}  // namespace kvorum
