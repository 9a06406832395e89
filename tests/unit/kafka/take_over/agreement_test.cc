#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <random>

#include "tests/unit/kafka/take_over/move_world.h"

namespace kvorum::kafka {
namespace {

using Nodes = MoveWorld::Nodes;

// Three controllers that have run KRaft.
class MoveTest : public testing::Test {
 protected:
  MoveTest() { EXPECT_TRUE(world_.RunKraft({0, 1, 2}, 3)); }

  void Move(const Nodes& nodes) {
    for (const int id : nodes) {
      world_.StartKvorum(id);
    }
    world_.Settle(nodes);
  }
  // Takes turns between 0 and 1 until `is_reached` holds.
  void StepUntil(const std::function<bool()>& is_reached) {
    world_.StartKvorum(0);
    world_.StartKvorum(1);
    for (int turn = 0; !is_reached(); ++turn) {
      ASSERT_LT(turn, 50);
      world_.Step(turn % 2, world_.PeersOf(turn % 2, {0, 1}));
    }
  }
  bool IsDisabled(int id) { return world_.directory(id).marker.has_value(); }

  MoveWorld world_{3};
};

TEST_F(MoveTest, ControllerThatWaitsAloneStaysEnabled) {
  Move({0});
  EXPECT_FALSE(IsDisabled(0));
  EXPECT_TRUE(world_.RunKraft({1, 2}, 2));
}

TEST_F(MoveTest, ControllerThatItsPeerCannotReachStaysEnabled) {
  world_.StartKvorum(0);
  world_.StartKvorum(1);
  for (int round = 0; round < 10; ++round) {
    world_.Step(0, world_.PeersOf(0, {1}));
    world_.Step(1, {});
  }
  EXPECT_FALSE(IsDisabled(0));
}

TEST_F(MoveTest, MostCompleteLogWinsAndTheThirdJoinsAsVoter) {
  ASSERT_TRUE(world_.RunKraft({1, 2}, 2));
  Move({0, 1});
  EXPECT_EQ(world_.directory(0).data->records, world_.committed());
  Move({0, 1, 2});
  EXPECT_TRUE(world_.RunKvorum({2, 0}, 2, false));
}

TEST_F(MoveTest, StatusFromAnotherAddressIsNoVote) {
  world_.StartKvorum(0);
  world_.StartKvorum(1);
  for (int round = 0; round < 10; ++round) {
    std::vector<SwitchPeer> peers = world_.PeersOf(0, {1});
    peers[0].address.host = "broker";
    world_.Step(0, peers);
    world_.Step(1, world_.PeersOf(1, {0}));
  }
  EXPECT_FALSE(IsDisabled(0));
}

TEST_F(MoveTest, InterruptedTakeOverIsReleasedAndRepeatedWithLaterRecords) {
  StepUntil([this] { return IsDisabled(0); });
  world_.Stop(1);
  EXPECT_FALSE(world_.Release(0, world_.last_proof())) << "KRaft has only reached the marker";
  ASSERT_TRUE(world_.RunKraft({1, 2}, 2));
  ASSERT_TRUE(world_.Release(0, world_.last_proof()));
  ASSERT_TRUE(world_.RunKraft({2, 0}, 2));
  Move({0, 1});
  EXPECT_EQ(world_.directory(1).data->records, world_.committed());
}

TEST_F(MoveTest, VoterThatAcceptedNothingIsNotReleased) {
  StepUntil([this] { return IsDisabled(1); });
  ASSERT_FALSE(world_.directory(1).state.has_accepted());
  EXPECT_FALSE(world_.Release(1, world_.last_proof()));
}

TEST_F(MoveTest, AcceptedStateIsNotRunBeforeAMajorityHasIt) {
  StepUntil([this] { return world_.directory(0).state.has_accepted(); });
  world_.Stop(1);
  world_.Settle({0});
  EXPECT_FALSE(world_.is_member(0));
  Move({1, 2});
  Move({0, 1, 2});
  EXPECT_EQ(world_.directory(0).generation, world_.directory(2).generation);
}

TEST_F(MoveTest, HandBackInTheMiddleOfAMoveEnablesBoth) {
  Move({0, 1});
  ASSERT_TRUE(world_.RunKvorum({0, 1}, 2, false));
  ASSERT_TRUE(world_.RunKvorum({0, 1}, 2, true));
  world_.Settle({0});
  EXPECT_TRUE(IsDisabled(0)) << "only one has the snapshot";
  world_.Settle({0, 1});
  EXPECT_FALSE(IsDisabled(0) || IsDisabled(1) || world_.is_member(0) || world_.is_member(1));
  world_.Stop(0);
  EXPECT_TRUE(world_.RunKraft({2, 0}, 2));
}

TEST_F(MoveTest, MemberThatMissedTheHandBackDoesNotAttractTheNextMove) {
  Move({0, 1, 2});
  world_.Stop(2);
  ASSERT_TRUE(world_.RunKvorum({0, 1}, 2, true));
  world_.Settle({0, 1});
  world_.Stop(0);
  world_.Stop(1);
  ASSERT_TRUE(world_.RunKraft({0, 1}, 2));
  Move({2, 0, 1});
  EXPECT_EQ(world_.directory(2).data->records, world_.committed());
  EXPECT_TRUE(world_.RunKvorum({2, 1}, 2, false));
}

TEST_F(MoveTest, OnlyAMemberLosesItsKraftLogWhenItIsReleased) {
  Move({0, 1, 2});
  world_.Stop(2);
  ASSERT_TRUE(world_.RunKvorum({0, 1}, 2, true));
  world_.Settle({0, 1});
  world_.Stop(0);
  world_.Stop(1);
  ASSERT_TRUE(world_.RunKraft({0, 1}, 2));
  EXPECT_FALSE(world_.Release(2, world_.last_proof(), /*writes=*/1));
  EXPECT_TRUE(IsDisabled(2)) << "the marker goes last";
  ASSERT_TRUE(world_.Release(2, world_.last_proof()));
  EXPECT_EQ(world_.directory(2).kraft.end, SwitchPosition());
  ASSERT_TRUE(world_.Release(1, world_.last_proof()));
  EXPECT_EQ(world_.directory(1).kraft.records, world_.committed());
}

TEST_F(MoveTest, LostVolumesNeitherFoundAClusterNorCompleteAMajority) {
  world_.Wipe(0);
  world_.Wipe(1);
  Move({0, 1, 2});
  EXPECT_FALSE(IsDisabled(0) || IsDisabled(1) || IsDisabled(2));
}

TEST_F(MoveTest, WipedVoterJoinsAsObserver) {
  Move({0, 1, 2});
  world_.Wipe(2);
  Move({0, 1, 2});
  world_.directory(1).data.reset();
  Move({0, 1, 2});
  EXPECT_TRUE(world_.is_member(1) && world_.is_member(2));
  EXPECT_FALSE(world_.directory(1).votes || world_.directory(2).votes);
}

TEST_F(MoveTest, EmptyDirectoryWaitsForALeader) {
  Move({0, 1, 2});
  world_.Stop(1);
  world_.Wipe(2);
  Move({0, 2});
  EXPECT_FALSE(IsDisabled(2));
}

TEST_F(MoveTest, LastControllerCompletesAMajorityWithoutALeader) {
  Move({0, 1});
  ASSERT_TRUE(world_.RunKvorum({0, 1}, 2, false));
  world_.Stop(1);
  Move({0, 2});
  EXPECT_TRUE(world_.RunKvorum({0, 2}, 2, false));
}

TEST_F(MoveTest, ControllerWhoseEpochOutranTheTakeOverJoinsALeaderAsObserver) {
  Move({0, 1});
  world_.directory(2).kraft_epoch = 2 * kEpochsSkipped;
  world_.Stop(1);
  Move({0, 2});
  EXPECT_FALSE(IsDisabled(2));
  Move({0, 1, 2});
  EXPECT_TRUE(world_.is_member(2) && !world_.directory(2).votes);
}

TEST(FoundingTest, NeedsAllVoters) {
  MoveWorld world(3);
  world.StartKvorum(0);
  world.StartKvorum(1);
  world.Settle({0, 1});
  EXPECT_FALSE(world.directory(0).marker.has_value());
  world.StartKvorum(2);
  world.Settle(world.all());
  EXPECT_TRUE(world.RunKvorum({2, 1}, 2, false));
}

// Takes random steps. A controller may act on any status that a peer has ever shown.
class RandomMove {
 public:
  RandomMove(int size, uint32_t seed) : world_(size), random_(seed) {
    is_founding_ = Below(8) == 0;
    if (!is_founding_) {
      world_.RunKraft(world_.all(), world_.all().size());
    }
  }

  void Run() {
    for (int step = 0; step < 400; ++step) {
      TakeStep(static_cast<int>(Below(world_.all().size())));
    }
    Recover();
  }

 private:
  size_t Below(size_t limit) { return random_() % limit; }

  Nodes Subset() {
    Nodes nodes = world_.all();
    std::shuffle(nodes.begin(), nodes.end(), random_);
    nodes.resize(nodes.size() - Below(2) * Below(nodes.size()));
    return nodes;
  }

  void TakeStep(int id) {
    const size_t choice = Below(100);
    if (choice < 12) {
      world_.StartKvorum(id);
    } else if (choice < 18) {
      world_.Stop(id);
    } else if (choice < 21) {
      world_.directory(id).writes_left = static_cast<int>(Below(5));
    } else if (choice < 29 && (!is_founding_ || !world_.committed().empty())) {
      world_.RunKraft(Subset(), 1 + Below(5));
    } else if (choice < 37) {
      world_.RunKvorum(Subset(), 1 + Below(5), Below(3) == 0);
    } else if (choice < 39) {
      world_.Release(id, Below(100), static_cast<int>(Below(6)));
    } else {
      std::vector<SwitchPeer> peers;
      for (const int other : Subset()) {
        const std::vector<SwitchPeer>& sent = world_.sent(other);
        if (other != id && !sent.empty() && Below(6) == 0) {
          peers.push_back(sent[Below(sent.size())]);
        } else if (const auto current = world_.PeersOf(id, {other}); !current.empty()) {
          peers.push_back(current[0]);
        }
      }
      world_.Step(id, peers);
    }
  }

  // The operator's procedure must get all controllers serving under Kvorum or under KRaft.
  void Recover() {
    const size_t size = world_.all().size();
    for (const int id : world_.all()) {
      world_.Stop(id);
    }
    if ((is_founding_ && world_.committed().empty()) || !world_.RunKraft(world_.all(), size)) {
      for (const int id : world_.all()) {
        world_.StartKvorum(id);
      }
      world_.Settle(world_.all());
      world_.RunKvorum(world_.all(), size, /*hands_back=*/true);
      world_.Settle(world_.all());
      for (const int id : world_.all()) {
        world_.Stop(id);
      }
      ASSERT_TRUE(world_.RunKraft(world_.all(), size));
    }
    for (const int id : world_.all()) {
      ASSERT_TRUE(world_.Release(id, world_.last_proof())) << id;
    }
    ASSERT_TRUE(world_.RunKraft(world_.all(), size));
    for (const int id : world_.all()) {
      world_.StartKvorum(id);
    }
    world_.Settle(world_.all());
    ASSERT_TRUE(world_.RunKvorum(world_.all(), size, /*hands_back=*/false));
    for (const int id : world_.all()) {
      ASSERT_EQ(world_.directory(id).data->records, world_.committed()) << id;
    }
  }

  MoveWorld world_;
  std::mt19937 random_;
  bool is_founding_ = false;
};

// MOVE_SEEDS sets the number of seeds.
TEST(RandomMoveTest, NoCommitIsLostAndEveryStateRecovers) {
  const char* const asked = std::getenv("MOVE_SEEDS");
  const uint32_t seeds = asked == nullptr ? 600 : static_cast<uint32_t>(std::atoi(asked));
  for (uint32_t seed = 0; seed < seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomMove(seed % 3 == 0 ? 5 : 3, seed).Run();
  }
}

}  // namespace
}  // namespace kvorum::kafka
