#include "tests/sim/disk_births.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/node/describe_quorum.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {
namespace {

// Chosen so that simulating identity claims does not change the runs in regressions.txt.
constexpr uint64_t kBirthsSalt = 0x6b766f72756d000cULL;
constexpr int kMaxRounds = 4;  // after that, an operator intervenes

}  // namespace

DiskBirths::DiskBirths(World& world)
    : world_(world),
      random_(world.options.seed ^ kBirthsSalt),
      has_list_(world.bootstrap_voters.size() > 1 && random_.OneIn(1, 2)) {
  if (has_list_) {
    BearAll();
  }
}

std::set<ReplicaKey> DiskBirths::OthersThan(const ReplicaKey& key) const {
  std::set<ReplicaKey> others;
  for (const auto& [id, voter] : world_.bootstrap_voters.voters()) {
    if (voter.key != key) {
      others.insert(voter.key);
    }
  }
  return others;
}

void DiskBirths::BearAll() {
  std::vector<ReplicaKey> keys;
  for (const auto& [id, voter] : world_.bootstrap_voters.voters()) {
    keys.push_back(voter.key);
    born_.emplace(voter.key,
                  IdentityClaim(OthersThan(voter.key), {.birth_id = Uuid::FromRandom(random_)}));
  }
  while (!std::all_of(born_.begin(), born_.end(),
                      [](const auto& entry) { return entry.second.is_born(); })) {
    const size_t i = random_.Below(keys.size());
    const ReplicaKey& other = keys[(i + 1 + random_.Below(keys.size() - 1)) % keys.size()];
    IdentityClaim& asker = born_.at(keys[i]);
    IdentityClaim& asked = born_.at(other);
    if (random_.OneIn(1, 4)) {
      asker.OnSilence(other);
    } else {
      asked.OnQuestion(keys[i], asker.record().birth_id);
      asked.OnStored();
      asker.OnAnswer(other, asked.AnswerTo(keys[i], asker.record().birth_id));
    }
    asker.OnStored();
  }
}

void DiskBirths::OnLost(const ReplicaKey& lost) {
  const NodeId node = lost.node_id;
  empty_.erase(node);
  if (born_.erase(lost) > 0) {
    world_.log.Line("an empty disk comes as {}", lost);
    empty_.emplace(node, EmptyDisk{.identity = lost,
                                   .birth = IdentityClaim(
                                       OthersThan(lost), {.birth_id = Uuid::FromRandom(random_)})});
  }
}

bool DiskBirths::Reaches(NodeId from, NodeId to) const {
  return world_.controllers.at(to)->is_up() && !world_.network->IsCut(from, to) &&
         !world_.network->IsCut(to, from);
}

// Like a running node, this falls back to the voter set for a disk that is not in its own list.
ClaimAnswer DiskBirths::Answer(const ReplicaKey& voter, const EmptyDisk& asker) {
  const Uuid& birth_id = asker.birth.record().birth_id;
  const auto born = born_.find(voter);
  if (born != born_.end()) {
    born->second.OnQuestion(asker.identity, birth_id);
    born->second.OnStored();
    return born->second.AnswerTo(asker.identity, birth_id);
  }
  const SimController& machine = *world_.controllers.at(voter.node_id);
  const bool is_voter = MayBeVoter(machine.process()->node().core().Describe(), asker.identity);
  return {.birth_id = machine.key().directory_id,
          .state = ClaimState::kConfirmed,
          .place = is_voter ? ClaimAnswer::Place::kAnothers : ClaimAnswer::Place::kYoursLate};
}

bool DiskBirths::AsksAround(NodeId node) {
  const auto it = empty_.find(node);
  if (it == empty_.end()) {
    return false;
  }
  EmptyDisk& disk = it->second;
  for (const ReplicaKey& other : OthersThan(disk.identity)) {
    if (Reaches(node, other.node_id) && random_.OneIn(3, 4)) {
      disk.birth.OnAnswer(other, Answer(other, disk));
    } else if (random_.OneIn(1, 2)) {
      disk.birth.OnSilence(other);
    }
    disk.birth.OnStored();
  }
  KVORUM_CHECK(!disk.birth.is_born() || !world_.CommittedVoters().Contains(disk.identity),
               "invariant 39 Quarantine: an empty disk may vote as {}", disk.identity);
  if (disk.birth.is_forgotten()) {
    world_.log.Hit(Mark::kEmptyDiskForgotten);
  }
  if (disk.birth.record().state == ClaimState::kPending && ++disk.rounds < kMaxRounds) {
    return true;
  }
  empty_.erase(it);
  return false;
}

}  // namespace kvorum::sim
