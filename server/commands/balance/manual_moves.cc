#include "server/commands/balance/manual_moves.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/balance/balance_step.h"
#include "server/commands/balance/throttles.h"
#include "server/commands/partitions/named_partition.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

constexpr int kMaxManualMoves = 1'000;

// `move` is empty, or is the partition's stored move, whose throttles it keeps.
absl::Status SetManualMove(const CommandContext& context, const NamedPartition& named,
                           const BrokerList& target, BalanceMove& move) {
  if (FindMovingPartition(context.image, move).has_value() || named.partition.is_reassigning()) {
    return IsManual(move) && !move.cancelled() && ToBrokers(move.target()) == target
               ? absl::OkStatus()
               : RefusePartition(ErrorReason::UNSAFE_OPERATION, named,
                                 "it is already moving; wait for that move, or cancel it");
  }
  move.set_topic_id(named.key.topic_id.ToBytes());
  move.set_partition_index(named.key.index);
  SetBrokers(named.partition.replicas, *move.mutable_replicas());
  SetBrokers(target, *move.mutable_target());
  move.set_reason("follow an operator's assignment");
  move.clear_throttled_offset();
  move.clear_cancelled();
  move.clear_heals();
  move.set_started(target == named.partition.replicas);  // then it has already ended
  KVORUM_RETURN_IF_ERROR(ReassignForMove(context, move, target).status());
  return MayStartMove(context.image, move, named.partition)
             ? absl::OkStatus()
             : RefusePartition(
                   ErrorReason::UNSAFE_OPERATION, named,
                   "a throttled move needs a leader and active destinations, and a lower factor "
                   "needs the kept replicas in sync; start the brokers first");
}

}  // namespace

absl::Status AddManualMoves(const CommandContext& context,
                            const v1::BalanceChange::Reassign& request, v1::BalanceRecord& state) {
  KVORUM_RETURN_IF_ERROR(CheckThrottleRate(request.rate_bytes_per_second()));
  if (request.partitions().empty() || request.partitions_size() > kMaxManualMoves) {
    return InvalidRequest(
        fmt::format("name 1 to {} partitions to move with a throttle", kMaxManualMoves));
  }
  if (state.paused()) {
    return MakeError(
        ErrorReason::UNSAFE_OPERATION,
        "balancing is paused and sets no throttles; run `kvorumctl balance resume` first");
  }
  KVORUM_RETURN_IF_ERROR(CheckNoWildcardThrottle(context.image));
  std::map<PartitionKey, BalanceMove*> moves;
  for (BalanceMove& move : *state.mutable_moves()) {
    moves[KeyOf(move)] = &move;
  }
  for (const auto& item : request.partitions()) {
    v1::TopicRef topic;
    topic.set_name(item.topic());
    KVORUM_ASSIGN_OR_RETURN(const NamedPartition named,
                            FindPartition(context.image.topics(), topic, item.partition_index()));
    if (item.replicas().empty()) {
      return RefusePartition(ErrorReason::INVALID_REPLICA_ASSIGNMENT, named,
                             "the target has no replicas; name at least one broker");
    }
    BalanceMove*& move = moves[named.key];
    move = move == nullptr ? state.add_moves() : move;
    KVORUM_RETURN_IF_ERROR(SetManualMove(context, named, ToBrokers(item.replicas()), *move));
    move->set_requested_rate(request.rate_bytes_per_second());
  }
  if (std::count_if(state.moves().begin(), state.moves().end(), IsManual) > kMaxManualMoves) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format("at most {} throttled reassignments can run; wait for some, or cancel them",
                    kMaxManualMoves));
  }
  return absl::OkStatus();
}

}  // namespace kvorum
