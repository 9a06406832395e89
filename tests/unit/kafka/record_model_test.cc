// Gives each replica a log, and checks under random failures that the partition rules keep every
// record that was acknowledged with acks=all.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/metadata/configs/config_keys.h"
#include "tests/unit/kafka/partition_world.h"

namespace kvorum {
namespace {

class RecordModel {
 public:
  explicit RecordModel(uint64_t seed) : world_(seed % 2 == 0, {1, 2, 3}, seed) {}

  // Returns the first violation, or an empty string.
  std::string Run() {
    for (int step = 0; step < 150 && violation_.empty(); ++step) {
      const Partition before = world_.Get();
      Step(static_cast<int32_t>(world_.random().Between(1, 4)));
      Check(before);
    }
    for (const int32_t id : {1, 2, 3, 4}) {
      const Partition before = world_.Get();
      Start(id);
      Check(before);
    }
    // Only an operator can choose the successor of a last leader that has lost its disk.
    if (world_.leader() < 0 && !replicas_[LastLeaderOf(world_.Get()).value()].lost_disk) {
      return "all brokers are back, but there is no leader";
    }
    return violation_;
  }

 private:
  struct Replica {
    std::set<int> log;
    bool is_running = true;
    bool stopped_cleanly = false;
    // These hold until the replica has caught up with a leader.
    bool lost_tail = false;
    bool lost_disk = false;
  };

  void Step(int32_t id) {
    Random& random = world_.random();
    Replica& replica = replicas_[id];
    const uint64_t draw = random.Below(20);
    if (draw < 5) {
      Produce();
    } else if (draw < 11) {
      Start(id);
    } else if (draw < 13) {
      world_.Fence(id);  // after its session or early, and possibly by mistake
    } else if (draw < 16) {
      Stop(id, replica);
    } else if (draw < 17) {
      world_.SetConfig(kMinInsyncReplicas, std::to_string(random.Between(1, 3)));
    } else if (draw < 19) {
      std::vector<int32_t> target = {id, id % 4 + 1, (id + 1) % 4 + 1};
      target.resize(random.OneIn(1, 2) ? 0 : random.Below(3) + 1);
      world_.Move(target);
    } else if (random.OneIn(1, 3)) {
      world_.SetFeature(kKafkaElrFeature, id % 2);
    }
  }

  void Start(int32_t id) {
    if (!std::exchange(replicas_[id].is_running, true)) {
      world_.Start(id, replicas_[id].stopped_cleanly);
    }
    world_.Unfence(id);
  }

  void Stop(int32_t id, Replica& replica) {
    replica.stopped_cleanly =
        std::exchange(replica.is_running, false) && world_.random().OneIn(1, 3);
    if (replica.stopped_cleanly) {
      world_.Apply(BeginControlledShutdown(world_.image(), BrokerId(id)));
      world_.Fence(id);
    } else if (world_.random().OneIn(1, 5)) {
      world_.ReplaceDisk(id);
      replica.log.clear();
      replica.lost_disk = true;
    } else if (world_.random().OneIn(1, 3) && !replica.log.empty()) {
      replica.log.erase(*replica.log.rbegin());
      replica.lost_tail = true;
    }
  }

  // The leader appends a record. The followers that fetch it form the new ISR.
  void Produce() {
    const int32_t leader = world_.leader();
    if (leader < 0 || !replicas_[leader].is_running) {
      return;
    }
    replicas_[leader].log.insert(++last_record_);
    std::vector<int32_t> isr;
    for (const int32_t id : Ids(world_.Get().replicas)) {
      if (id == leader || (replicas_[id].is_running && world_.broker(id).is_active() &&
                           world_.random().OneIn(3, 4))) {
        replicas_[id] = Replica{.log = replicas_[leader].log};
        isr.push_back(id);
      }
    }
    world_.ReportIsr("t", 0, isr);
    const Partition after = world_.Get();
    if (after.isr.size() >= MinIsr(world_.topic("t"), after.replicas.size())) {
      acknowledged_ = replicas_[leader].log;
    }
  }

  template <typename Predicate>
  bool AnyOf(const BrokerList& ids, Predicate holds) {
    return std::any_of(ids.begin(), ids.end(),
                       [&](BrokerId id) { return holds(replicas_[id.value()]); });
  }

  // Returns true if the controller could not know that `leader` has lost unflushed records, or has
  // elected it uncleanly. Without ELR, it must trust the last member of the ISR.
  bool IsUnflushedLossExcused(const Replica& leader, const Partition& after) const {
    return leader.lost_tail && !leader.lost_disk &&
           (after.leader_recovery_state == v1::LEADER_RECOVERY_STATE_RECOVERING ||
            !ElectionRules::Of(world_.image()).tracks_eligible);
  }

  void Check(const Partition& before) {
    const Partition after = world_.Get();
    std::erase_if(acknowledged_, [&](int record) {
      const auto has_it = [record](const Replica& one) { return one.log.contains(record); };
      const auto has_unknown_loss = [](const Replica& one) {
        return one.lost_tail || (one.lost_disk && !one.is_running);
      };
      if (!AnyOf(after.replicas, has_it)) {
        if (AnyOf(before.replicas, has_it) && !AnyOf(after.replicas, has_unknown_loss)) {
          violation_ = "the last replica with an acknowledged record was removed";
        }
        return true;
      }
      const Replica& leader = replicas_[after.leader.value()];
      const bool is_lost = after.leader != kNoLeader && leader.is_running && !has_it(leader);
      if (is_lost && !IsUnflushedLossExcused(leader, after)) {
        violation_ = "the leader lacks an acknowledged record that another replica has";
      }
      return is_lost;
    });
    for (const int32_t id : Ids(Without(before.replicas, after.replicas))) {
      replicas_[id].log.clear();
    }
  }

  PartitionWorld world_;
  std::map<int32_t, Replica> replicas_;
  std::set<int> acknowledged_;
  int last_record_ = 0;
  std::string violation_;
};

TEST(RecordModelTest, NoAcknowledgedRecordIsLostAndEveryPartitionRecovers) {
  for (uint64_t seed = 1; seed <= 1'000; ++seed) {
    ASSERT_EQ(RecordModel(seed).Run(), "") << "seed " << seed;
  }
}

}  // namespace
}  // namespace kvorum
