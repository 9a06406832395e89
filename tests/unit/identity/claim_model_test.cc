// Model-checks the real identity claim code for three voters formatted from one list, over every
// order of requests, responses, syncs, restarts, timeouts and disk losses.

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "server/base/random.h"
#include "server/identity/identity_claim.h"

namespace kvorum {
namespace {

constexpr size_t kMaxVoters = 5;

Uuid DiskOf(size_t place, int wipes) {
  std::array<uint8_t, Uuid::kBytes> bytes{};
  bytes.back() = static_cast<uint8_t>(1 + 16 * place + static_cast<size_t>(wipes));
  return Uuid(bytes);
}

ReplicaKey KeyOf(size_t place) { return {NodeId(static_cast<int32_t>(place) + 1), Uuid()}; }

std::set<ReplicaKey> OthersOf(size_t place, size_t voters) {
  std::set<ReplicaKey> others;
  for (size_t i = 0; i < voters; ++i) {
    if (i != place) {
      others.insert(KeyOf(i));
    }
  }
  return others;
}

struct Place {
  IdentityClaim birth;
  // The responses received since the process started. With the records, they define the claim.
  std::array<std::optional<ClaimAnswer>, kMaxVoters> heard;
  bool is_impatient = false;  // treats peers that have not responded as unreachable
  Uuid acted;                 // the disk that had joined here when a majority had, or zero

  Uuid disk() const { return birth.wanted().birth_id; }
};

struct World {
  std::vector<Place> places;
  int wipes = 0;
  bool has_acted = false;  // a majority has joined, so writes may have been acknowledged

  size_t size() const { return places.size(); }
  size_t majority() const { return size() / 2 + 1; }
};

void Encode(const ClaimRecord& record, std::string& out) {
  out += static_cast<char>(record.birth_id.ToBytes().back());
  out += static_cast<char>(static_cast<int>(record.state) + (record.came_late ? 4 : 0));
  for (size_t i = 0; i < kMaxVoters; ++i) {
    const auto it = record.disks.find(KeyOf(i));
    out += it == record.disks.end() ? '\0' : it->second.birth_id.ToBytes().back();
    out += it != record.disks.end() && it->second.is_late ? '\1' : '\0';
  }
}

std::string Encode(const World& world) {
  std::string out(1, static_cast<char>(world.wipes));
  out += world.has_acted ? '\1' : '\0';
  for (const Place& place : world.places) {
    Encode(place.birth.record(), out);
    out += place.acted.ToBytes().back();
    if (place.birth.wanted().state != ClaimState::kPending) {
      continue;  // it no longer accepts responses
    }
    out += place.is_impatient ? '\1' : '\0';
    for (const auto& answer : place.heard) {
      out += answer.has_value() ? answer->birth_id.ToBytes().back() : '\0';
      out +=
          answer.has_value()
              ? static_cast<char>(2 * static_cast<int>(answer->place) + (answer->came_late ? 1 : 0))
              : '\0';
      out += answer.has_value() && answer->state == ClaimState::kConfirmed ? '\1' : '\0';
    }
  }
  return out;
}

World NewWorld(size_t voters) {
  World world;
  for (size_t i = 0; i < voters; ++i) {
    world.places.push_back(
        {.birth = IdentityClaim(OthersOf(i, voters), {.birth_id = DiskOf(i, 0)})});
  }
  return world;
}

void Restart(size_t i, ClaimRecord record, World& world) {
  Place& place = world.places[i];
  place = {.birth = IdentityClaim(OthersOf(i, world.size()), std::move(record)),
           .acted = place.acted};
}

void Wipe(size_t i, World& world) {
  ++world.wipes;
  Restart(i, {.birth_id = DiskOf(i, world.wipes)}, world);
}

void Ask(size_t i, size_t j, World& world) {
  world.places[j].birth.OnQuestion(KeyOf(i), world.places[i].disk());
}

void Answer(size_t j, size_t i, World& world) {
  Place& asker = world.places[i];
  const ClaimAnswer answer = world.places[j].birth.AnswerTo(KeyOf(i), asker.disk());
  const size_t awaited = asker.birth.awaited().size();
  asker.birth.OnAnswer(KeyOf(j), answer);
  asker.is_impatient = asker.is_impatient && asker.birth.awaited().size() == awaited;
  asker.heard[j] = answer;
}

void TimeOutPeers(size_t i, World& world) {
  world.places[i].is_impatient = true;
  for (const ReplicaKey& other : OthersOf(i, world.size())) {
    world.places[i].birth.OnSilence(other);
  }
}

bool HasWrittenDown(const Place& place, size_t other) {
  return place.birth.record().disks.contains(KeyOf(other));
}

// Visits every successor state. A voter either persists a new record at once or crashes before it
// does.
template <typename Visit, typename See>
void ForEachNext(const World& world, int max_wipes, const Visit& visit, const See& see) {
  const auto after = [&](size_t i, const auto& action) {
    World next = world;
    action(next);
    if (!next.places[i].birth.must_store()) {
      visit(std::move(next));
      return;
    }
    World crashed = next;
    see(crashed);
    Restart(i, crashed.places[i].birth.record(), crashed);
    visit(std::move(crashed));
    next.places[i].birth.OnStored();
    visit(std::move(next));
  };
  for (size_t i = 0; i < world.size(); ++i) {
    for (size_t j = 0; j < world.size(); ++j) {
      if (i != j) {
        after(j, [=](World& next) { Ask(i, j, next); });
        if (HasWrittenDown(world.places[j], i)) {
          after(i, [=](World& next) { Answer(j, i, next); });
        }
      }
    }
    after(i, [=](World& next) { TimeOutPeers(i, next); });
    after(i, [=](World& next) { Restart(i, next.places[i].birth.record(), next); });
    if (world.wipes < max_wipes) {
      after(i, [=](World& next) { Wipe(i, next); });
    }
  }
}

// Records the disks that have joined as part of a majority. Returns false if two disks of the same
// voter have done so.
bool Observe(World& world) {
  size_t born = 0;
  for (const Place& place : world.places) {
    born += place.birth.is_born() ? 1 : 0;
  }
  world.has_acted = world.has_acted || born >= world.majority();
  for (Place& place : world.places) {
    if (place.birth.is_born() && !place.acted.is_zero() && place.acted != place.disk()) {
      return false;
    }
    if (place.birth.is_born() && born >= world.majority()) {
      place.acted = place.disk();
    }
    if (!place.birth.is_born() && place.acted == place.disk()) {
      return false;  // it has acted and then lost that state
    }
  }
  return true;
}

// Runs several rounds in which every voter exchanges messages with every other.
void Settle(World& world) {
  for (int round = 0; round < 4; ++round) {
    for (size_t i = 0; i < world.size(); ++i) {
      for (size_t j = 0; j < world.size(); ++j) {
        if (i != j) {
          Ask(i, j, world);
          world.places[j].birth.OnStored();
          Answer(j, i, world);
          world.places[i].birth.OnStored();
        }
      }
    }
  }
}

// A breadth-first search that visits each state once.
class Search {
 public:
  explicit Search(int max_wipes) : max_wipes_(max_wipes) {}

  void Run(World start) {
    Visit(std::move(start));
    for (; !queue_.empty() && is_safe_; queue_.pop_front()) {
      if (queue_.front().wipes == 0) {
        CheckEnd(queue_.front());
      }
      ForEachNext(
          queue_.front(), max_wipes_, [this](World next) { Visit(std::move(next)); },
          [this](World& seen) { is_safe_ = is_safe_ && Observe(seen); });
    }
  }
  bool is_safe() const { return is_safe_; }
  // Returns true if, unless a disk was lost, all voters join once they can reach each other.
  bool ends_well() const { return ends_well_; }

 private:
  void Visit(World world) {
    is_safe_ = is_safe_ && Observe(world);
    if (is_safe_ && seen_.insert(Encode(world)).second) {
      queue_.push_back(std::move(world));
    }
  }
  void CheckEnd(World world) {
    Settle(world);
    for (const Place& place : world.places) {
      ends_well_ = ends_well_ && place.birth.is_born();
    }
  }

  const int max_wipes_;
  std::unordered_set<std::string> seen_;
  std::deque<World> queue_;
  bool is_safe_ = true;
  bool ends_well_ = true;
};

World AllBorn(size_t voters) {
  World world = NewWorld(voters);
  Settle(world);
  return world;
}

TEST(BirthModelTest, WithoutLossesEverybodyIsBornWhateverHappens) {
  Search search(0);
  search.Run(NewWorld(3));
  EXPECT_TRUE(search.is_safe());
  EXPECT_TRUE(search.ends_well());
}

TEST(BirthModelTest, ALostDiskIsNeverFollowedByOneThatVotes) {
  Search search(1);
  search.Run(NewWorld(3));
  EXPECT_TRUE(search.is_safe());
}

// Releases up to 0.6.0 founded a cluster with two of three voters.
TEST(BirthModelTest, AVoterJoinsAClusterThatWasFoundedWithoutIt) {
  World world = NewWorld(3);
  for (const size_t i : {0U, 1U}) {
    ClaimRecord record = world.places[i].birth.record();
    record.state = ClaimState::kConfirmed;
    record.disks[KeyOf(1 - i)].birth_id = DiskOf(1 - i, 0);
    Restart(i, record, world);
  }
  Search search(1);
  search.Run(world);
  EXPECT_TRUE(search.is_safe());
  EXPECT_TRUE(search.ends_well());
}

TEST(BirthModelTest, NorAreTwoOneAfterTheOther) {
  Search search(2);
  search.Run(AllBorn(3));
  EXPECT_TRUE(search.is_safe());
}

// Applies one random event to a pair of the five voters, of which two can lose their disks.
void DoAnything(Random& random, World& world) {
  const size_t i = random.Below(world.size());
  const size_t j = (i + 1 + random.Below(world.size() - 1)) % world.size();
  if (random.OneIn(1, 40) && world.wipes < 2) {
    Wipe(i, world);
  } else if (random.OneIn(1, 20)) {
    Restart(i, world.places[i].birth.record(), world);
  } else if (random.OneIn(1, 8)) {
    TimeOutPeers(i, world);
  } else {
    Ask(i, j, world);
    world.places[j].birth.OnStored();
    Answer(j, i, world);
  }
  world.places[i].birth.OnStored();
}

TEST(BirthModelTest, OfFiveVotersTwoMayLoseTheirDisks) {
  Random random(1);
  int born = 0;
  for (int run = 0; run < 20'000; ++run) {
    World world = NewWorld(5);
    for (int step = 0; step < 150; ++step) {
      DoAnything(random, world);
      ASSERT_TRUE(Observe(world)) << "run " << run;
    }
    born += world.has_acted ? 1 : 0;
  }
  EXPECT_GT(born, 1000);
}

}  // namespace
}  // namespace kvorum
