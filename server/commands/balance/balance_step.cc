#include "server/commands/balance/balance_step.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/balance/throttles.h"
#include "server/commands/partitions/partition_change.h"
#include "server/commands/placement/replica_placement.h"
#include "server/commands/placement/served_topics.h"
#include "server/commands/topics/topics_commands.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum {
namespace {

using MoveRecords = std::vector<v1::MetadataRecord>;

template <typename Items, typename Predicate>
void EraseItemsIf(Items& items, const Predicate& predicate) {
  items.erase(std::remove_if(items.begin(), items.end(), predicate), items.end());
}

// Kafka brokers apply configs after partitions, so they must have the throttles beforehand.
bool AreThrottlesApplied(const CommandContext& context, const BalanceMove& move,
                         const Partition& partition) {
  BrokerList involved = AddedBy(move);
  if (involved.empty()) {
    return true;
  }
  involved.push_back(partition.leader);
  return IsThrottled(context.image, move) && std::ranges::all_of(involved, [&](BrokerId id) {
           return context.liveness.AppliedOffset(id).value_or(Offset(0)) >=
                  Offset(move.throttled_offset());
         });
}

void DropEndedGoals(const MetadataImage& image, const BalanceDecisions& decisions,
                    v1::BalanceRecord& state) {
  EraseItemsIf(*state.mutable_removals(), [&image](const auto& removal) {
    const BrokerId id(removal.broker_id());
    return image.brokers().Find(id) == nullptr && image.topics().LoadOf(id).replicas == 0;
  });
  EraseItemsIf(*state.mutable_factors(), [&](const auto& factor) {
    const Uuid id = ToTopicId(factor.topic_id());
    return image.topics().Find(id) == nullptr || decisions.reached_factors.contains(id);
  });
  if (decisions.outcome.has_value()) {
    *state.mutable_outcome() = *decisions.outcome;
    if (!IsPending(state.outcome())) {
      state.clear_rebalance();
    }
  }
}

void WatchNewBrokers(const MetadataImage& image, v1::BalanceRecord& state) {
  const BrokersImage& brokers = image.brokers();
  const std::set<int32_t> known(state.known_brokers().begin(), state.known_brokers().end());
  state.clear_known_brokers();
  for (const auto& [id, broker] : brokers.brokers) {
    const bool is_new = !known.contains(id.value());
    if (is_new && (!broker->is_active() || !MayGetReplicas(*broker, brokers) ||
                   ServesOnlyExclusiveTopics(image, id))) {
      continue;
    }
    state.add_known_brokers(id.value());
    if (is_new) {
      state.mutable_rebalance();  // without any consent, unless an operator has requested one
    }
  }
}

// A cancellation leaves the replica that was to be replaced at the end of the list, so a second
// change restores the preferred leader.
absl::StatusOr<MoveRecords> RevertMove(const CommandContext& context, const BalanceMove& move) {
  KVORUM_ASSIGN_OR_RETURN(MoveRecords records, ReassignForMove(context, move, {}));
  MetadataDelta delta(context.image);
  for (const v1::MetadataRecord& record : records) {
    delta.Replay(record, context.next_offset);
  }
  const auto reverted = delta.Apply(context.image.provenance());
  const CommandContext next{.image = *reverted,
                            .next_offset = context.next_offset + std::ssize(records),
                            .random = context.random,
                            .liveness = context.liveness,
                            .voters = context.voters};
  if (auto reorder = ReassignForMove(next, move, ToBrokers(move.replicas())); reorder.ok()) {
    std::move(reorder->begin(), reorder->end(), std::back_inserter(records));
  }
  return records;
}

}  // namespace

bool MayStartMove(const MetadataImage& image, const BalanceMove& move, const Partition& partition) {
  const BrokersImage& brokers = image.brokers();
  const BrokerList target = ToBrokers(move.target());
  const auto cannot_receive = [&brokers](BrokerId id) {
    return !brokers.IsActive(id) || !MayGetReplicas(*brokers.Find(id), brokers);
  };
  const auto has_returned = [&](BrokerId id) {
    return move.heals() && brokers.IsActive(id) && !brokers.removing.contains(id);
  };
  return !move.cancelled() && partition.leader != kNoLeader &&
         Filter(AddedBy(move), cannot_receive).empty() &&
         Filter(Without(partition.replicas, target), has_returned).empty() &&
         (target.size() >= partition.replicas.size() ||
          Without(Without(target, AddedBy(move)), partition.isr).empty());
}

absl::StatusOr<MoveRecords> ReassignForMove(const CommandContext& context, const BalanceMove& move,
                                            const BrokerList& target) {
  v1::AlterPartitionReassignmentsRequest request;
  auto& item = *request.add_partitions();
  item.mutable_topic()->set_topic_id(ToTopicId(move.topic_id()).ToString());
  item.set_partition_index(move.partition_index());
  item.set_cancel(target.empty());
  SetBrokers(target, *item.mutable_replicas());
  KVORUM_ASSIGN_OR_RETURN(auto result, Execute(context, request));
  if (const v1::ItemStatus& status = result.response.results(0).status(); status.code() != 0) {
    return MakeError(ErrorReason::UNSAFE_OPERATION, status.message());
  }
  return std::move(result.records);
}

std::vector<v1::MetadataRecord> UpdateBalance(const CommandContext& context,
                                              const BalanceDecisions& decisions) {
  const MetadataImage& image = context.image;
  v1::BalanceRecord state = CurrentBalance(image, context.generation);
  std::set<PartitionKey> moving;
  for (BalanceMove& move : *state.mutable_moves()) {
    move.set_cancelled(move.cancelled() || decisions.cancels.contains(KeyOf(move)));
  }
  EraseItemsIf(*state.mutable_moves(), [&](const BalanceMove& move) {
    const std::optional<Partition> partition = FindMovingPartition(image, move);
    const bool stays =
        partition.has_value() &&
        (partition->is_reassigning() || (!state.paused() && MayStartMove(image, move, *partition)));
    return !stays || !moving.insert(KeyOf(move)).second;
  });
  for (const BalanceMove& move : decisions.new_moves) {
    const std::optional<Partition> partition = FindMovingPartition(image, move);
    if (!state.paused() && partition.has_value() && !partition->is_reassigning() &&
        MayStartMove(image, move, *partition) && moving.insert(KeyOf(move)).second) {
      *state.add_moves() = move;
    }
  }
  DropEndedGoals(image, decisions, state);
  if (state.settings().on_new_broker()) {
    WatchNewBrokers(image, state);
  }
  MoveRecords records = SyncThrottles(image, decisions.follower_traffic, state);
  for (BalanceMove& move : *state.mutable_moves()) {
    if (move.throttled_offset() == 0) {
      move.set_throttled_offset(context.next_offset.value() + std::ssize(records));
    }
  }
  StoreBalance(image, context.generation, std::move(state), records);
  return records;
}

absl::StatusOr<std::vector<v1::MetadataRecord>> AdvanceMove(const CommandContext& context,
                                                            const BalanceMove& move) {
  const std::optional<Partition> partition = FindMovingPartition(context.image, move);
  MoveRecords records;
  if (!partition.has_value()) {
    return records;
  }
  if (!partition->is_reassigning()) {
    if (MayStartMove(context.image, move, *partition) &&
        AreThrottlesApplied(context, move, *partition)) {
      KVORUM_ASSIGN_OR_RETURN(records, ReassignForMove(context, move, ToBrokers(move.target())));
    }
  } else if (move.cancelled() && partition->leader != kNoLeader &&
             !Without(partition->isr, partition->adding).empty()) {
    // Without an old replica in sync, reverting would need an unclean election.
    KVORUM_ASSIGN_OR_RETURN(records, RevertMove(context, move));
  }
  if (!records.empty()) {
    records.emplace_back().mutable_write_reason()->set_reason(
        (move.cancelled() ? "balance: cancel the move to " : "balance: ") + move.reason());
  }
  return records;
}

std::vector<v1::MetadataRecord> MarkStartedMoves(const CommandContext& context) {
  v1::BalanceRecord state = CurrentBalance(context.image, context.generation);
  for (BalanceMove& move : *state.mutable_moves()) {
    const std::optional<Partition> partition = FindMovingPartition(context.image, move);
    if (IsManual(move) && partition.has_value() && partition->is_reassigning()) {
      move.set_started(true);
    }
  }
  MoveRecords records;
  StoreBalance(context.image, context.generation, std::move(state), records);
  return records;
}

std::vector<v1::MetadataRecord> ChangeLeaders(const MetadataImage& image,
                                              const std::vector<BalanceMove>& changes) {
  const ActiveBrokers active{.image = image};
  MoveRecords records;
  for (const BalanceMove& change : changes) {
    const std::optional<Partition> partition = FindMovingPartition(image, change);
    if (!partition.has_value() || partition->is_reassigning() || partition->leader == kNoLeader) {
      continue;
    }
    PartitionTarget target(*partition);
    target.replicas = ToBrokers(change.target());
    target.election = Election::kPreferred;
    const PartitionKey key = KeyOf(change);
    if (auto record = ChangePartition({key, *partition, *image.topics().Find(key.topic_id)}, target,
                                      active)) {
      records.push_back(*std::move(record));
    }
  }
  if (!records.empty()) {
    records.emplace_back().mutable_write_reason()->set_reason("balance: " +
                                                              changes.front().reason());
  }
  return records;
}

}  // namespace kvorum
