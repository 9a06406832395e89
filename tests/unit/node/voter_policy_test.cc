#include "server/node/voter_policy.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include "server/base/kafka_profile.h"
#include "server/commands/voters/voter_lists.h"

namespace kvorum {
namespace {

using NodeIds = std::set<NodeId>;

NodeIds IdsOf(const std::string& digits) {
  NodeIds ids;
  for (const char digit : digits) {
    ids.insert(NodeId(digit - '0'));
  }
  return ids;
}

// A static quorum whose leader finishes its changes after every start or stop of a controller.
class StaticQuorum {
 public:
  StaticQuorum(const std::string& list, uint32_t seed) : voters_(IdsOf(list)), random_(seed) {
    for (const NodeId id : voters_) {
      files_[id] = voters_;
    }
  }

  // Plays steps such as "3 12:124", which stops 3, and then starts 1 and 2 with the list 1, 2, 4.
  // Returns false once the quorum has no leader.
  bool Play(const std::string& steps) {
    std::istringstream words(steps);
    for (std::string word; words >> word;) {
      const size_t colon = word.find(':');
      for (const char digit : word.substr(0, colon)) {
        const NodeId id(digit - '0');
        files_.erase(id);
        leader_ = leader_ == id ? NodeId(-1) : leader_;
        if (colon != std::string::npos) {
          files_[id] = IdsOf(word.substr(colon + 1));
        }
        if (!Settle()) {
          return false;
        }
      }
    }
    return true;
  }

  const NodeIds& voters() const { return voters_; }

 private:
  VoterSituation Look() const {
    VoterSituation situation{.leader = leader_, .voters = voters_};
    for (const NodeId id : voters_) {
      (files_.contains(id) ? situation.reachable : situation.lost).insert(id);
    }
    std::vector<VoterListReport> reports;
    for (const auto& [id, list] : files_) {
      reports.push_back({.node_id = id, .is_voter = voters_.contains(id)});
      for (const NodeId listed : list) {
        reports.back().hash += StaticVoterHash(listed.value());
      }
    }
    situation.list = FindAgreedList(reports);
    return situation;
  }

  // Returns false if the leader has nothing to do.
  bool Change(const VoterSituation& situation) {
    if (const std::optional<NodeId> removed = VoterToRemove(situation)) {
      voters_.erase(*removed);
      return true;
    }
    return std::ranges::any_of(files_, [&](const auto& running) {
      const NodeId id = running.first;
      const bool is_entitled =
          files_.at(leader_).contains(id) || situation.list.value_or(NodeIds()).contains(id);
      return is_entitled && MayPromote(situation, id, /*needs_no_list=*/false) &&
             voters_.insert(id).second;
    });
  }

  bool Settle() {
    for (int changes = 0; changes < 40; ++changes) {
      const VoterSituation situation = Look();
      if (2 * situation.reachable.size() <= voters_.size()) {
        EXPECT_EQ(changes, 0) << "the leader's own change has stopped the quorum";
        return false;
      }
      if (!situation.reachable.contains(leader_)) {
        std::ranges::sample(situation.reachable, &leader_, 1, random_);
      } else if (!Change(situation)) {
        return true;
      }
    }
    ADD_FAILURE() << "the voters never settle";
    return false;
  }

  NodeIds voters_;
  std::map<NodeId, NodeIds> files_;  // of the running controllers
  NodeId leader_{-1};
  std::mt19937 random_;
};

TEST(VoterPolicyTest, EditsThatKraftSurvivesLeaveALeader) {
  const std::vector<std::pair<std::string, std::string>> edits = {
      {"123", "3 412:1234 12:123 4"},          // an abandoned replacement
      {"123", "3 41:124 2:123 4 1:123"},       // a half-finished one
      {"1", "21:12 2:2 1"},                    // a move to another machine
      {"123", "456123:123456 456:456 1 2 3"},  // a move of all
      {"123", "3 12:12 312:123 1"},            // a removal that is rolled back
      {"123", "1 423:234 2 534:345"},          // two replacements in turn
      {"12345", "5 1234:1234 4 123:123 3"},    // a reduction
      {"123", "3 124:124 1"},                  // a failure after a replacement
      {"123", "123:12 3 3:123 12:123 1"}};     // a file that omits its own controller
  for (const auto& [first, steps] : edits) {
    for (uint32_t seed = 0; seed < 10; ++seed) {
      EXPECT_TRUE(StaticQuorum(first, seed).Play(steps)) << steps << " with seed " << seed;
    }
  }
}

TEST(VoterPolicyTest, AfterAnyEditsTheVotersBecomeTheListOfAllFiles) {
  const std::vector<std::string> lists = {"123", "124", "1234", "12", "12345", "345"};
  int survivals = 0;
  for (uint32_t seed = 0; seed < 500; ++seed) {
    std::mt19937 random(seed);
    std::string steps;
    for (int step = 0; step < 8; ++step) {
      const std::string& list = lists[random() % lists.size()];
      steps += list[random() % list.size()] + (random() % 5 == 0 ? " " : ":" + list + " ");
    }
    StaticQuorum quorum("123", seed);
    if (quorum.Play(steps + "12345:12345 123:123 4 5")) {
      EXPECT_EQ(quorum.voters(), IdsOf("123")) << steps;
      ++survivals;
    }
  }
  EXPECT_GT(survivals, 250);
}

TEST(VoterPolicyTest, AShrinkingQuorumNeverPromotesARetiredVoter) {
  for (uint32_t seed = 0; seed < 10; ++seed) {
    StaticQuorum quorum("123", seed);
    EXPECT_TRUE(quorum.Play("1 1:1"));
    EXPECT_EQ(quorum.voters(), IdsOf("1"));
  }
}

TEST(VoterPolicyTest, NoListIsFollowedIfTwoQualify) {
  const auto hash_of = [](int a, int b) { return StaticVoterHash(a) + StaticVoterHash(b); };
  EXPECT_EQ(FindAgreedList({{NodeId(1), hash_of(1, 2), true},
                            {NodeId(2), hash_of(1, 2), true},
                            {NodeId(3), hash_of(3, 4), true},
                            {NodeId(4), hash_of(3, 4), false}}),
            std::nullopt);
}

TEST(VoterPolicyTest, AutoJoinRaisesTheMajorityOnlyWhileAllVotersAreReachable) {
  VoterSituation situation{.voters = IdsOf("123"), .reachable = IdsOf("123")};
  EXPECT_TRUE(MayPromote(situation, NodeId(5), /*needs_no_list=*/true));
  EXPECT_FALSE(MayPromote(situation, NodeId(5), /*needs_no_list=*/false));
  situation.reachable = IdsOf("12");
  EXPECT_FALSE(MayPromote(situation, NodeId(5), /*needs_no_list=*/true));
  situation = {.voters = IdsOf("1234"), .reachable = IdsOf("124")};
  EXPECT_TRUE(MayPromote(situation, NodeId(5), /*needs_no_list=*/false));
}

}  // namespace
}  // namespace kvorum
