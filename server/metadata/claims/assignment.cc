#include "server/metadata/claims/assignment.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "server/base/mutants.h"
#include "server/metadata/claims/hand_over.h"
#include "server/metadata/claims/leases.h"
#include "server/metadata/record_visit.h"

namespace kvorum {
namespace {

// Only the nodes of the first rank that has any members get new partitions.
enum class NodeRank : uint8_t { kWorking, kDrained, kBlocked, kUnavailable };

// What is lost if a partition's planned owner changes, in ascending order.
enum class MoveCost : uint8_t { kUnassigned, kUnclaimed, kOpening, kOpen, kHandingOver };

// One registered node that serves the topic, and the partitions that it is planned to own.
struct PartitionShare {
  BrokerId id;
  const v1::LeaseRecord* lease = nullptr;
  const NodeReport* report = nullptr;
  const std::set<int32_t>* declined = nullptr;
  NodeRank rank = NodeRank::kWorking;
  bool is_leaving = false;  // it must give its partitions up
  bool takes = false;       // it can get new partitions
  int32_t count = 0;
  int32_t count_elsewhere = 0;  // in other topics
  // Indexes are negated, because a node opens and prepares its highest partitions last.
  std::set<std::pair<MoveCost, int32_t>> movable;

  bool Accepts(int32_t index) const {
    return takes && (declined == nullptr || !declined->contains(index));
  }
};

struct SmallerShare {
  bool operator()(const PartitionShare* a, const PartitionShare* b) const {
    return std::tie(a->count, a->count_elsewhere, a->id) <
           std::tie(b->count, b->count_elsewhere, b->id);
  }
};

// Plans the owners of one topic. Lives for one call of AssignOwners.
class OwnerPlanner {
 public:
  OwnerPlanner(const Topic& topic, const ActiveBrokers& active, const AssignmentHints& hints)
      : topic_(topic),
        active_(active),
        image_(active.image),
        hints_(hints),
        owners_(static_cast<size_t>(topic.partition_count()), kNoOwner) {}

  std::vector<v1::MetadataRecord> Plan() {
    FindNodes();
    std::vector<int32_t> orphans;
    for (const auto& [index, partition] : topic_.partitions) {
      if (!KeepInPlace(index, partition)) {
        orphans.push_back(index);
      }
    }
    for (auto& [id, share] : shares_) {
      if (share.takes) {
        takers_.insert(&share);
      }
    }
    for (const int32_t index : orphans) {
      PlaceOrphan(index);
    }
    while (!hints_.delays_levelling && LevelOnce()) {
    }
    return ToRecords();
  }

 private:
  void FindNodes() {
    NodeRank best = NodeRank::kUnavailable;
    for (const auto& [epoch, lease] : image_.claims().leases) {
      const Broker* broker = Serves(*lease, topic_) ? FindHolder(image_, *lease) : nullptr;
      if (broker != nullptr && !broker->in_controlled_shutdown) {
        shares_[broker->id] = MakeShare(*broker, *lease);
        best = std::min(best, shares_[broker->id].rank);
      }
    }
    for (auto& [id, share] : shares_) {
      share.takes = share.rank == best && best != NodeRank::kUnavailable;
      share.is_leaving = share.lease->stopping() || (IsDrained(id) && share.rank != best);
    }
  }

  bool IsDrained(BrokerId id) const {
    return active_.IsDrained(id) || image_.brokers().removing.contains(id);
  }

  PartitionShare MakeShare(const Broker& broker, const v1::LeaseRecord& lease) const {
    PartitionShare share{
        .id = broker.id, .lease = &lease, .report = hints_.reports.Find(broker.epoch)};
    share.declined = hints_.declined.contains(broker.id) ? &hints_.declined.at(broker.id) : nullptr;
    if (!active_.Contains(broker.id) || lease.stopping()) {
      share.rank = NodeRank::kUnavailable;
    } else if (share.report != nullptr && share.report->is_blocked) {
      share.rank = NodeRank::kBlocked;
    } else if (IsDrained(broker.id)) {
      share.rank = NodeRank::kDrained;
    }
    const BrokerLoad load = image_.topics().LoadOf(broker.id);
    share.count_elsewhere = load.replicas - load.removing;  // KeepInPlace subtracts this topic
    return share;
  }

  PartitionShare* FindShare(BrokerId id) {
    const auto found = shares_.find(id);
    return found == shares_.end() ? nullptr : &found->second;
  }

  // Returns the registered node that holds `claim` on this topic, or null.
  const Broker* FindClaimant(const Claim* claim) const {
    return claim == nullptr || claim->topic_id != topic_.id
               ? nullptr
               : FindHolder(image_, *image_.claims().FindLease(claim->lease));
  }

  // Leaves a partition with its planned or its current owner. Returns false if neither qualifies.
  bool KeepInPlace(int32_t index, const Partition& partition) {
    if (PartitionShare* counted = FindShare(partition.replicas.back())) {
      --counted->count_elsewhere;
    }
    const Claim* claim = image_.claims().Find(*topic_.name, index);
    const Broker* claimant = FindClaimant(claim);
    PartitionShare* holder = claimant == nullptr ? nullptr : FindShare(claimant->id);
    const bool may_stay = holder != nullptr && !holder->is_leaving &&
                          (partition.leader == holder->id || claimant->is_active());
    const NodeReport* report = may_stay ? holder->report : nullptr;
    const bool is_opening = report != nullptr && report->StateOf({topic_.id, index}) ==
                                                     v1::PartitionOwner::STATE_OPENING;
    const bool is_blocked = report != nullptr && report->is_blocked;
    bool is_pinned = is_opening ? report->stalled_tokens.contains(claim->token) : is_blocked;
    KVORUM_MUTANT(StalledClaimMoves, is_pinned = false);
    PartitionShare* planned = FindShare(PlannedOwner(partition));
    if (is_pinned) {
      Add(index, *holder, std::nullopt);
    } else if (planned != nullptr && planned != holder && planned->Accepts(index)) {
      Add(index, *planned,
          IsTargetReady(partition) ? MoveCost::kHandingOver : MoveCost::kUnclaimed);
      if (holder != nullptr && !IsTargetReady(partition)) {
        cancellable_[{planned->id, holder->id}].push_back(index);
      }
    } else if (may_stay && (holder->takes || !is_blocked || !claimant->is_active())) {
      Add(index, *holder, is_opening ? MoveCost::kOpening : MoveCost::kOpen);
    } else {
      return false;
    }
    return true;
  }

  // Levelling does not move a partition without a `cost`.
  void Add(int32_t index, PartitionShare& share, std::optional<MoveCost> cost) {
    owners_[index] = share.id;
    if (cost.has_value()) {
      share.movable.emplace(*cost, -index);
    }
    ChangeCount(share, 1);
  }

  void ChangeCount(PartitionShare& share, int32_t difference) {
    auto entry = takers_.extract(&share);
    share.count += difference;
    takers_.insert(std::move(entry));
  }

  void PlaceOrphan(int32_t index) {
    const auto accepts = [index](const PartitionShare* share) { return share->Accepts(index); };
    if (const auto smallest = std::ranges::find_if(takers_, accepts); smallest != takers_.end()) {
      Add(index, **smallest, MoveCost::kUnassigned);
    } else if (const Partition partition = topic_.partitions.Find(index).value();
               !takers_.empty() && IsLedByClaimant(index, partition)) {
      owners_[index] = partition.leader;  // every target has declined it
    }
  }

  // Moves one partition from the largest share to the smallest, if that evens out the topic, or
  // else the nodes' totals. A node that declines partitions takes none from a working one.
  bool LevelOnce() {
    const auto smallest = std::ranges::find(takers_, nullptr, &PartitionShare::declined);
    const auto largest = std::find_if(takers_.rbegin(), takers_.rend(),
                                      [](const auto* share) { return !share->movable.empty(); });
    if (smallest == takers_.end() || largest == takers_.rend()) {
      return false;
    }
    PartitionShare& from = **largest;
    PartitionShare& to = **smallest;
    if (std::pair(from.count, from.count_elsewhere) <=
        std::pair(to.count + 1, to.count_elsewhere)) {
      return false;
    }
    const int32_t index = TakeCheapest(from, to.id);
    ChangeCount(from, -1);
    Add(index, to, MoveCost::kUnassigned);
    return true;
  }

  // Prefers to cancel a move in the opposite direction.
  int32_t TakeCheapest(PartitionShare& from, BrokerId to) {
    for (std::vector<int32_t>& moves = cancellable_[{from.id, to}]; !moves.empty();
         moves.pop_back()) {
      if (from.movable.erase({MoveCost::kUnclaimed, -moves.back()}) > 0) {
        return moves.back();
      }
    }
    return -from.movable.extract(from.movable.begin()).value().second;
  }

  bool IsLedByClaimant(int32_t index, const Partition& partition) const {
    const Broker* claimant = FindClaimant(image_.claims().Find(*topic_.name, index));
    return claimant != nullptr && claimant->id == partition.leader &&
           !claimant->in_controlled_shutdown;
  }

  PartitionTarget StateFor(BrokerId owner, int32_t index, const Partition& partition) const {
    if (owner == kNoOwner || owner == partition.leader || !IsLedByClaimant(index, partition) ||
        image_.features().metadata_level() < kServicesLevel) {
      return AssignedTo(owner, partition);
    }
    return MovingTo(owner, partition,
                    Contains(partition.isr, owner) || !shares_.at(owner).lease->reports_progress());
  }

  std::vector<v1::MetadataRecord> ToRecords() const {
    std::vector<v1::MetadataRecord> records;
    for (const auto& [index, partition] : topic_.partitions) {
      if (owners_[index] == partition.leader && !partition.is_reassigning()) {
        continue;
      }
      // At level 8, an unassigned partition can still name its last owner.
      if (owners_[index] == kNoOwner && partition.isr.empty() &&
          image_.features().metadata_level() < kServicesLevel) {
        continue;
      }
      if (auto record = ChangePartition({{topic_.id, index}, partition, topic_},
                                        StateFor(owners_[index], index, partition), active_)) {
        records.push_back(*std::move(record));
      }
    }
    return records;
  }

  const Topic& topic_;
  const ActiveBrokers& active_;
  const MetadataImage& image_;
  const AssignmentHints& hints_;
  std::vector<BrokerId> owners_;  // by partition
  std::map<BrokerId, PartitionShare> shares_;
  std::set<PartitionShare*, SmallerShare> takers_;
  // The moves whose target is not ready, by their target and their owner.
  std::map<std::pair<BrokerId, BrokerId>, std::vector<int32_t>> cancellable_;
};

}  // namespace

std::vector<v1::MetadataRecord> AssignOwners(const Topic& topic, const ActiveBrokers& active,
                                             const AssignmentHints& hints) {
  return OwnerPlanner(topic, active, hints).Plan();
}

}  // namespace kvorum
