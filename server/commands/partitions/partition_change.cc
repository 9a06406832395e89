#include "server/commands/partitions/partition_change.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/base/mutants.h"
#include "server/metadata/translation_hints.h"

namespace kvorum {
namespace {

struct Elected {
  BrokerId leader = kNoLeader;
  bool is_clean = true;  // false: what it lacks is lost
};

// One partition on its way from `now` to a record.
class PartitionChangeBuilder {
 public:
  PartitionChangeBuilder(const PartitionNow& now, const PartitionTarget& target,
                         const ActiveBrokers& active)
      : now_(now), current_(now.partition), active_(active), election_(target.election) {
    next_ = current_;
    next_.replicas = target.replicas;
    next_.adding = InOrder(target.adding);
    next_.removing = InOrder(target.removing);
    next_.isr = InOrder(target.isr);
    next_.leader_recovery_state = target.leader_recovery_state;
    stopped_uncleanly_ = target.stopped_uncleanly;
    most_complete_ = target.most_complete;
    directory_ = target.directory;
    always_changes_ = target.raises_epoch;
  }

  std::optional<v1::MetadataRecord> Build() {
    if (now_.topic.is_exclusive) {
      // There are no elections, because AssignOwners chooses the owner and the target of a move.
      next_.leader = next_.isr.empty() ? kNoLeader : next_.isr.front();
      next_.last_known_leader = kNoLeader;  // a restore sets it
    } else {
      CompleteReassignment();
      SetEligible();
      KeepLastInSync();
      Elect();
      CompleteAfterElection();
      SetLastKnownLeader();
      SetDirectories();
    }
    if (next_ == current_ && !always_changes_) {
      return std::nullopt;
    }
    const bool is_leader_set = next_.leader != current_.leader;
    const bool is_replica_dropped = !Without(current_.replicas, next_.replicas).empty();
    next_.leader_epoch += is_leader_set || is_replica_dropped ? 1 : 0;
    next_.partition_epoch += 1;
    return ToRecord();
  }

 private:
  // The members of `part` that are replicas, in the order of those.
  BrokerList InOrder(const BrokerList& part) const {
    return Filter(next_.replicas, [&part](BrokerId id) { return Contains(part, id); });
  }

  // Metadata rule P4.
  bool CompleteReassignment() {
    if (!next_.is_reassigning()) {
      return false;
    }
    const BrokerList replicas = Without(next_.replicas, next_.removing);
    const BrokerList isr = Without(next_.isr, next_.removing);
    const bool waits_for_all = next_.adding.size() < next_.removing.size();
    const BrokerList awaited = waits_for_all ? replicas : Without(next_.adding, next_.removing);
    if (isr.empty() || !Without(awaited, isr).empty() ||
        !(IsOnline(isr.front()) ||
          HasItsDirectory(active_.image.brokers(), current_, isr.front()))) {
      return false;
    }
    next_.replicas = replicas;
    next_.isr = isr;
    next_.adding.clear();
    next_.removing.clear();
    return true;
  }

  bool HasEnoughInSync() const {
    return next_.isr.size() >= MinIsr(now_.topic, next_.replicas.size());
  }

  // Who was elected may be all that a reassignment waited for.
  void CompleteAfterElection() {
    KVORUM_MUTANT(MoveGoesOn, return;);
    if (CompleteReassignment()) {
      next_.elr = HasEnoughInSync() ? BrokerList() : InOrder(next_.elr);
    }
  }

  // KIP-966 "ELR invariants".
  void SetEligible() {
    if (HasEnoughInSync()) {
      next_.elr.clear();
      return;
    }
    next_.elr = Filter(next_.replicas, [this](BrokerId id) {
      const bool was_safe = Contains(current_.isr, id) || Contains(current_.elr, id);
      bool has_lost = id == stopped_uncleanly_;
      KVORUM_MUTANT(LostIsEligible, has_lost = false);
      return was_safe && !Contains(next_.isr, id) && !has_lost;
    });
  }

  // Metadata rule P7. Eligible replicas can remain from the time when they were tracked.
  void KeepLastInSync() {
    if (active_.rules.tracks_eligible) {
      return;
    }
    if (next_.isr.empty()) {
      const BrokerList complete = current_.isr.empty() ? next_.elr : InOrder(current_.isr);
      if (const BrokerId last = LastLeaderOf(current_); !complete.empty()) {
        next_.isr = {Contains(complete, last) ? last : complete.front()};
      }
    }
    next_.elr.clear();
  }

  Uuid DirectoryOf(BrokerId id) const {
    const Uuid directory = directory_.has_value() && directory_->first == id
                               ? directory_->second
                               : current_.DirectoryOf(id);
    return ignores_empty_marks_ && IsEmptyReplicaMark(directory) ? Uuid() : directory;
  }

  bool IsMarkedEmpty(BrokerId id) const { return IsEmptyReplicaMark(DirectoryOf(id)); }

  // Returns true if the replica's broker is active and its log directory is online.
  bool IsOnline(BrokerId id) const {
    const Uuid directory = DirectoryOf(id);
    return active_.Contains(id) &&
           (directory.is_zero() || active_.image.brokers().Find(id)->IsOnline(directory));
  }

  void SetDirectories() {
    if (current_.directories.empty() && !directory_.has_value()) {
      return;
    }
    std::vector<Uuid> directories;
    for (const BrokerId id : next_.replicas) {
      directories.push_back(DirectoryOf(id));
    }
    next_.SetDirectories(std::move(directories));
  }

  bool MayLead(BrokerId id) const {
    return IsOnline(id) && id != stopped_uncleanly_ &&
           Contains(next_.isr.empty() ? next_.elr : next_.isr, id);
  }

  // A drained broker still serves. A stalled one would not learn that it leads.
  enum class Fitness : uint8_t { kReady, kDrained, kStalled };

  Fitness FitnessOf(BrokerId id) const {
    if (id != current_.leader && active_.image.brokers().IsStalled(id)) {
      return Fitness::kStalled;
    }
    return active_.IsDrained(id) ? Fitness::kDrained : Fitness::kReady;
  }

  // Returns the first replica in the election's order that may lead and has this fitness.
  BrokerId FindLeader(Fitness fitness) const {
    const auto may_lead = [&](BrokerId id) { return MayLead(id) && FitnessOf(id) == fitness; };
    if (election_ == Election::kPreferred && may_lead(next_.replicas.front())) {
      return next_.replicas.front();
    }
    if (may_lead(current_.leader)) {
      return current_.leader;
    }
    const auto found = std::find_if(next_.replicas.begin(), next_.replicas.end(), may_lead);
    return found == next_.replicas.end() ? kNoLeader : *found;
  }

  Elected ChooseLeader() const {
    for (const Fitness fitness : {Fitness::kReady, Fitness::kDrained, Fitness::kStalled}) {
      if (const BrokerId leader = FindLeader(fitness); leader != kNoLeader) {
        return {leader};
      }
    }
    const BrokerId last = current_.last_known_leader;
    if (next_.isr.empty() && next_.elr.empty() && IsOnline(last) &&
        Contains(next_.replicas, last)) {
      return {last, /*is_clean=*/false};
    }
    if (election_ == Election::kUnclean) {
      for (const BrokerId id : next_.replicas) {
        if (IsOnline(id)) {
          return {id, /*is_clean=*/false};
        }
      }
      for (const BrokerId id : next_.replicas) {
        if (active_.Contains(id) && IsMarkedEmpty(id)) {
          return {id, /*is_clean=*/false};
        }
      }
    }
    return {};
  }

  void Elect() {
    // The marks protect the records of other replicas, until a leader's log replaces them.
    ignores_empty_marks_ = std::all_of(next_.replicas.begin(), next_.replicas.end(),
                                       [this](BrokerId id) { return IsMarkedEmpty(id); });
    const Elected elected = ChooseLeader();
    next_.leader = elected.leader;
    if (elected.leader == kNoLeader) {
      return;
    }
    ignores_empty_marks_ = true;
    if (!elected.is_clean) {
      next_.isr = {elected.leader};
      next_.elr.clear();
      next_.leader_recovery_state = v1::LEADER_RECOVERY_STATE_RECOVERING;
    } else if (next_.isr.empty()) {
      next_.isr = {elected.leader};  // of the eligible: it has everything
      next_.elr = Without(next_.elr, next_.isr);
      if (HasEnoughInSync()) {
        next_.elr.clear();
      }
    }
  }

  void SetLastKnownLeader() {
    BrokerId last = next_.isr.empty() ? most_complete_.value_or(LastLeaderOf(current_)) : kNoLeader;
    if (last != kNoLeader && !Contains(next_.replicas, last)) {
      // An unclean cancellation has removed it. Without a successor, no replica would be awaited.
      last = next_.elr.empty() ? next_.replicas.front() : next_.elr.front();
    }
    next_.last_known_leader = last;
  }

  v1::MetadataRecord ToRecord() const {
    v1::MetadataRecord record;
    v1::PartitionChangeRecord& change = *record.mutable_partition_change();
    change.set_topic_id(now_.key.topic_id.ToBytes());
    change.set_partition_index(now_.key.index);
    const auto fill = [](const BrokerList& list, auto* ids) {
      for (const BrokerId id : list) {
        ids->Add(id.value());
      }
    };
    if (next_.replicas != current_.replicas) {
      fill(next_.replicas, change.mutable_replicas());
    }
    if (change.replicas().empty() ? next_.directories != current_.directories
                                  : !next_.directories.empty()) {
      for (const BrokerId id : next_.replicas) {
        const Uuid directory = DirectoryOf(id);
        change.add_directories(directory.is_zero() ? std::string() : directory.ToBytes());
      }
    }
    fill(next_.isr, change.mutable_isr());
    fill(next_.elr, change.mutable_eligible_leader_replicas());
    fill(next_.adding, change.mutable_adding_replicas());
    fill(next_.removing, change.mutable_removing_replicas());
    if (next_.last_known_leader != kNoLeader) {
      change.add_last_known_elr(next_.last_known_leader.value());
    }
    change.set_leader(next_.leader.value());
    change.set_leader_epoch(next_.leader_epoch);
    change.set_leader_epoch_raised(active_.image.kafka().is_enabled() &&
                                   next_.leader_epoch != current_.leader_epoch);
    change.set_partition_epoch(next_.partition_epoch);
    change.set_leader_recovery_state(next_.leader_recovery_state);
    AddKafkaHints(active_.image, current_, next_, change);
    return record;
  }

  const PartitionNow& now_;
  const Partition& current_;
  const ActiveBrokers& active_;
  const Election election_;
  std::optional<BrokerId> stopped_uncleanly_;
  bool ignores_empty_marks_ = false;
  bool always_changes_ = false;
  std::optional<BrokerId> most_complete_;
  std::optional<std::pair<BrokerId, Uuid>> directory_;
  Partition next_;
};

}  // namespace

std::optional<v1::MetadataRecord> ChangePartition(const PartitionNow& now,
                                                  const PartitionTarget& target,
                                                  const ActiveBrokers& active) {
  return PartitionChangeBuilder(now, target, active).Build();
}

}  // namespace kvorum
