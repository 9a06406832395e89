#pragma once

#include <map>
#include <set>

#include "server/base/ids.h"
#include "storage/types/birth_record.h"

namespace kvorum {

// What a voter answers another one that asks "which disk are you, and do you know me?"
struct BirthAnswer {
  enum class Place {
    kYours,      // the asking disk is the first that was seen in its place
    kYoursLate,  // so it is, but the answering disk was born before it saw it
    kAnothers,   // an earlier disk was there
  };

  Uuid birth_id;  // of the answering disk
  BirthState state = BirthState::kUnborn;
  bool came_late = false;
  Place place = Place::kAnothers;

  friend bool operator==(const BirthAnswer&, const BirthAnswer&) = default;
};

// Decides when a disk that was formatted from a list of voters may vote. Each voter writes down,
// once, the first disk that it sees in each other's place; a disk is born when all others have
// written it down. So a second disk under the same identity finds its place taken, whoever of the
// others it asks, and is forgotten. Rules and reasons: README.md. Pure: no clock, no thread, no
// I/O; used by one thread at a time.
class Birth {
 public:
  // `others`: the voters of the list without this one.
  Birth(std::set<ReplicaKey> others, BirthRecord stored);

  // A disk asks: another voter's, or one under an identity that no voter ever had. What is wanted
  // must be stored before it is answered.
  void OnQuestion(const ReplicaKey& from, const Uuid& birth_id);
  // To who was never written down: that an earlier disk was there.
  BirthAnswer AnswerTo(const ReplicaKey& from, const Uuid& birth_id) const;

  void OnAnswer(const ReplicaKey& from, const BirthAnswer& answer);
  // Nothing was heard of `other` for so long that it need not be waited for, until one more voter
  // is heard: then those that are started late may follow.
  void OnSilence(const ReplicaKey& other);

  // What must be on disk before anything follows from it.
  const BirthRecord& wanted() const { return wanted_; }
  bool must_store() const { return wanted_ != stored_; }
  // wanted() is synced.
  void OnStored();

  const BirthRecord& record() const { return stored_; }
  bool is_born() const { return told().state == BirthState::kBorn; }
  bool is_forgotten() const { return told().state == BirthState::kForgotten; }
  // The others who have not yet said that they have written this disk down.
  std::set<ReplicaKey> awaited() const;

 private:
  const BirthRecord& told() const;
  void WriteDown(const ReplicaKey& replica, const Uuid& birth_id, bool is_born);
  bool KnowsThisDisk(const ReplicaKey& other) const;
  bool MayBeBorn() const;
  void Decide();

  std::set<ReplicaKey> others_;
  BirthRecord stored_;
  BirthRecord wanted_;
  std::map<ReplicaKey, BirthAnswer> answers_;  // the last of each
  std::set<ReplicaKey> silent_;
};

}  // namespace kvorum
