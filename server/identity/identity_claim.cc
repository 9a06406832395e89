#include "server/identity/identity_claim.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/mutants.h"

namespace kvorum {

IdentityClaim::IdentityClaim(std::set<ReplicaKey> others, ClaimRecord stored)
    : others_(std::move(others)), stored_(std::move(stored)), wanted_(stored_) {
  Decide();
}

const ClaimRecord& IdentityClaim::told() const {
  KVORUM_MUTANT(BirthUnsynced, return wanted_);
  return stored_;
}

void IdentityClaim::WriteDown(const ReplicaKey& replica, const Uuid& birth_id, bool is_born) {
  bool may_correct = is_born && wanted_.state == ClaimState::kPending;
  KVORUM_MUTANT(PlaceGivenAway, may_correct = true);
  const auto [it, is_first] = wanted_.disks.try_emplace(replica);
  if (is_first || (may_correct && it->second.birth_id != birth_id)) {
    it->second = {.birth_id = birth_id, .is_late = wanted_.state == ClaimState::kConfirmed};
  }
}

void IdentityClaim::OnQuestion(const ReplicaKey& from, const Uuid& birth_id) {
  if (wanted_.state != ClaimState::kSuperseded) {
    WriteDown(from, birth_id, /*is_born=*/false);
  }
}

ClaimAnswer IdentityClaim::AnswerTo(const ReplicaKey& from, const Uuid& birth_id) const {
  using Place = ClaimAnswer::Place;
  const ClaimRecord& record = told();
  ClaimAnswer answer{.birth_id = record.birth_id,
                     .state = record.state,
                     .came_late = record.came_late,
                     .place = Place::kAnothers};
  const auto it = record.disks.find(from);
  if (it != record.disks.end() && it->second.birth_id == birth_id) {
    answer.place = it->second.is_late ? Place::kYoursLate : Place::kYours;
  }
  return answer;
}

void IdentityClaim::OnAnswer(const ReplicaKey& from, const ClaimAnswer& answer) {
  using Place = ClaimAnswer::Place;
  if (wanted_.state != ClaimState::kPending || !others_.contains(from) ||
      answer.state == ClaimState::kSuperseded) {
    return;
  }
  const bool is_born = answer.state == ClaimState::kConfirmed;
  if (is_born && answer.place == Place::kAnothers) {
    wanted_.state = ClaimState::kSuperseded;
    return;
  }
  if (is_born && answer.place == Place::kYoursLate) {
    wanted_.came_late = true;
  }
  const bool was_known = KnowsThisDisk(from);
  WriteDown(from, answer.birth_id, is_born);
  answers_[from] = answer;
  if (!was_known && KnowsThisDisk(from)) {
    silent_.clear();
  }
  Decide();
}

void IdentityClaim::OnSilence(const ReplicaKey& other) {
  silent_.insert(other);
  Decide();
}

void IdentityClaim::OnStored() {
  stored_ = wanted_;
  Decide();
}

// Returns true if this directory and `other` have recorded each other.
bool IdentityClaim::KnowsThisDisk(const ReplicaKey& other) const {
  const auto answer = answers_.find(other);
  const auto disk = wanted_.disks.find(other);
  return answer != answers_.end() && answer->second.place != ClaimAnswer::Place::kAnothers &&
         disk != wanted_.disks.end() && disk->second.birth_id == answer->second.birth_id;
}

bool IdentityClaim::CanConfirm() const {
  size_t knowing = 0;  // other voters that have recorded this directory
  bool has_confirmed_peer = false;
  for (const ReplicaKey& other : others_) {
    if (KnowsThisDisk(other)) {
      has_confirmed_peer |= answers_.at(other).state == ClaimState::kConfirmed;
      ++knowing;
    } else if (!silent_.contains(other)) {
      return false;
    }
  }
  // Founding needs all voters, because an unreachable one may hold the data of an earlier cluster.
  if (!has_confirmed_peer) {
    return knowing == others_.size();
  }
  // `half` other voters and this one form a majority. Any set of `half` other voters intersects any
  // set of `others_.size() + 1 - half`.
  const size_t half = (others_.size() + 1) / 2;
  KVORUM_MUTANT(BornByMajority, return knowing >= half);
  return knowing >= others_.size() + 1 - half;
}

void IdentityClaim::Decide() {
  if (wanted_.state == ClaimState::kPending && CanConfirm()) {
    wanted_.state = ClaimState::kConfirmed;
  }
}

std::set<ReplicaKey> IdentityClaim::awaited() const {
  std::set<ReplicaKey> awaited;
  std::copy_if(others_.begin(), others_.end(), std::inserter(awaited, awaited.end()),
               [this](const ReplicaKey& other) { return !KnowsThisDisk(other); });
  return awaited;
}

}  // namespace kvorum
