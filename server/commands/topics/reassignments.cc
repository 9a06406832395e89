// Moves of replicas to other brokers (KIP-455). One rule for starting and replacing: the lists are
// computed from what the partition had before any move, base = replicas - adding. Nobody goes
// before the target is in sync; a replica that one move added and the next one does not want is on
// both lists, so that cancelling takes it away, too.

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/ephemeral_nodes.h"
#include "server/commands/claims/manual_move.h"
#include "server/commands/common/item_status.h"
#include "server/commands/partitions/named_partition.h"
#include "server/commands/partitions/partition_change.h"
#include "server/commands/partitions/partition_info.h"
#include "server/commands/partitions/topic_settings.h"
#include "server/commands/policies/policy_check.h"
#include "server/commands/topics/topic_validation.h"
#include "server/commands/topics/topics_commands.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {
namespace {

using ReassignmentItem = v1::AlterPartitionReassignmentsRequest::Item;

// One request under way.
struct Reassignments {
  const MetadataImage& image;
  PolicyCheck policies;
  bool may_change_factor;
  std::set<PartitionKey> repeated;  // named more than once: no order of the items is the right one
  CommandResult<v1::AlterPartitionReassignmentsResponse> result;
};

absl::Status InvalidTarget(const NamedPartition& named, std::string_view why) {
  return RefusePartition(ErrorReason::INVALID_REPLICA_ASSIGNMENT, named, why);
}

absl::StatusOr<BrokerList> ValidateTarget(const ReassignmentItem& item, const NamedPartition& named,
                                          const Reassignments& request) {
  if (item.replicas().empty()) {
    return InvalidTarget(named, "the target has no replicas; name at least one broker, or cancel");
  }
  BrokerList target;
  for (const int32_t raw_id : item.replicas()) {
    const BrokerId id{raw_id};
    if (Contains(target, id)) {
      return InvalidTarget(named,
                           fmt::format("the target names broker {} twice; name it once", raw_id));
    }
    const Broker* broker = request.image.brokers().Find(id);
    if (broker == nullptr) {
      return InvalidTarget(named, fmt::format("broker {} of the target is not registered; use "
                                              "registered brokers",
                                              raw_id));
    }
    if (const absl::Status status = CheckNotEphemeral(request.image.brokers(), id); !status.ok()) {
      return InvalidTarget(named, MessageOf(status));
    }
    if (broker->is_drained && !Contains(named.partition.replicas, id)) {
      return InvalidTarget(named, fmt::format("broker {} of the target is drained and gets no new "
                                              "replicas; undrain it, or use another",
                                              raw_id));
    }
    if (request.image.brokers().removing.contains(id) && !Contains(named.partition.replicas, id)) {
      return InvalidTarget(named, fmt::format("broker {} of the target is being removed and gets "
                                              "no new replicas; use another",
                                              raw_id));
    }
    if (broker->IsCordoned() && !Contains(named.partition.replicas, id)) {
      return InvalidTarget(named, CordonedBrokerMessage(id));
    }
    target.push_back(id);
  }
  const size_t factor = named.partition.replication_factor();
  if (!request.may_change_factor && target.size() != factor) {
    return RefusePartition(
        ErrorReason::INVALID_REPLICATION_FACTOR, named,
        fmt::format("the target has {} replicas instead of {} and a change of the replication "
                    "factor is not allowed; keep their number, or allow it",
                    target.size(), factor));
  }
  return target;
}

// Returns true if no acknowledged record is lost when the replicas that are being added go.
bool CancelKeepsRecords(const Partition& current, const BrokersImage& brokers) {
  if (current.adding.empty()) {
    return true;
  }
  if (current.leader != kNoLeader) {
    return !Without(current.isr, current.adding).empty();
  }
  const BrokerList kept = Without(current.replicas, current.adding);
  const BrokerId last = LastLeaderOf(current);
  return Without(current.elr, kept).empty() && Contains(kept, last) &&
         HasItsDirectory(brokers, current, last);
}

absl::StatusOr<PartitionTarget> PlanMove(const ReassignmentItem& item, const NamedPartition& named,
                                         const Reassignments& request) {
  KVORUM_ASSIGN_OR_RETURN(const BrokerList wanted, ValidateTarget(item, named, request));
  const Partition& current = named.partition;
  const BrokerList base = Without(current.replicas, current.adding);
  const BrokerList replaced = Without(current.adding, wanted);
  PartitionTarget target(current);
  target.adding = Without(wanted, base);
  target.removing = Without(base, wanted);
  target.removing.insert(target.removing.end(), replaced.begin(), replaced.end());
  target.adding.insert(target.adding.end(), replaced.begin(), replaced.end());
  std::sort(target.removing.begin(), target.removing.end());
  target.replicas = wanted;
  target.replicas.insert(target.replicas.end(), target.removing.begin(), target.removing.end());
  if (target.replicas.size() > kMaxReplicas) {
    return InvalidTarget(
        named, fmt::format("{} replicas while it moves, the limit is {}; move fewer at a time",
                           target.replicas.size(), kMaxReplicas));
  }
  return target;
}

absl::StatusOr<PartitionTarget> PlanCancel(const ReassignmentItem& item,
                                           const NamedPartition& named,
                                           const Reassignments& request) {
  const Partition& current = named.partition;
  if (!item.replicas().empty()) {
    return RefusePartition(ErrorReason::INVALID_REQUEST, named,
                           "cancel is set and replicas are named too; leave them empty");
  }
  if (!current.is_reassigning()) {
    return RefusePartition(ErrorReason::NO_REASSIGNMENT_IN_PROGRESS, named,
                           "no reassignment is under way; nothing to cancel");
  }
  PartitionTarget target(current);
  target.replicas = Without(current.replicas, current.adding);
  target.adding.clear();
  target.removing.clear();
  const bool is_clean = CancelKeepsRecords(current, request.image.brokers());
  if (!is_clean && !IsUncleanElectionEnabled(request.image, named.topic)) {
    return InvalidTarget(
        named,
        "cancelling would leave no replica with all acknowledged data, which requires an unclean "
        "election; wait until a replica that stays is in sync");
  }
  target.isr = Without(current.isr, current.adding);
  target.election = is_clean ? Election::kOnline : Election::kUnclean;
  return target;
}

std::set<PartitionKey> RepeatedPartitions(const TopicsImage& topics,
                                          const v1::AlterPartitionReassignmentsRequest& request) {
  std::set<PartitionKey> seen;
  std::set<PartitionKey> repeated;
  for (const ReassignmentItem& item : request.partitions()) {
    const absl::StatusOr<const Topic*> topic = ResolveTopic(topics, item.topic());
    if (topic.ok() && !seen.insert({(*topic)->id, item.partition_index()}).second) {
      repeated.insert({(*topic)->id, item.partition_index()});
    }
  }
  return repeated;
}

absl::StatusOr<v1::PartitionInfo> ReassignOne(const ReassignmentItem& item,
                                              const NamedPartition& named, Reassignments& request) {
  if (request.repeated.contains(named.key)) {
    return RefusePartition(ErrorReason::INVALID_REQUEST, named,
                           "it is named more than once in the request; name it once");
  }
  const bool is_exclusive = named.topic.is_exclusive;
  KVORUM_ASSIGN_OR_RETURN(const PartitionTarget target,
                          is_exclusive    ? PlanManualMove(request.image, item, named)
                          : item.cancel() ? PlanCancel(item, named, request)
                                          : PlanMove(item, named, request));
  if (!item.cancel() && !is_exclusive) {
    KVORUM_RETURN_IF_ERROR(request.policies.Reassign(named.topic, named.partition,
                                                     static_cast<size_t>(item.replicas_size())));
  }
  const ActiveBrokers active{.image = request.image};
  auto record = ChangePartition(named.now(), target, active);
  if (!record.has_value()) {
    return ToPartitionInfo(named.key.index, named.partition);
  }
  const Partition after = Changed(named.partition, record->partition_change());
  request.result.records.push_back(*std::move(record));
  return ToPartitionInfo(named.key.index, after);
}

}  // namespace

absl::StatusOr<CommandResult<v1::AlterPartitionReassignmentsResponse>> Execute(
    const CommandContext& context, const v1::AlterPartitionReassignmentsRequest& request) {
  if (request.partitions().empty() || request.partitions_size() > kMaxPartitionsPerRequest) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("the request has {} partitions; name 1 to {}",
                                 request.partitions_size(), kMaxPartitionsPerRequest));
  }
  Reassignments reassignments{.image = context.image,
                              .policies = PolicyCheck(context),
                              .may_change_factor = !request.has_allow_replication_factor_change() ||
                                                   request.allow_replication_factor_change(),
                              .repeated = RepeatedPartitions(context.image.topics(), request),
                              .result = {}};
  for (const ReassignmentItem& item : request.partitions()) {
    auto& result = *reassignments.result.response.add_results();
    result.set_topic_name(item.topic().name());
    result.set_topic_id(item.topic().topic_id());
    result.set_partition_index(item.partition_index());
    absl::StatusOr<NamedPartition> named =
        FindPartition(context.image.topics(), item.topic(), item.partition_index());
    if (!named.ok()) {
      *result.mutable_status() = ToItemStatus(named.status());
      continue;
    }
    result.set_topic_name(*named->topic.name);
    result.set_topic_id(named->topic.id.ToString());
    absl::StatusOr<v1::PartitionInfo> info = ReassignOne(item, *named, reassignments);
    *result.mutable_status() = ToItemStatus(info.status());
    if (info.ok()) {
      *result.mutable_partition() = *std::move(info);
    }
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(reassignments.result.records));
  return std::move(reassignments.result);
}

bool MayGrow(const v1::AlterPartitionReassignmentsRequest& request, const MetadataImage&) {
  return std::any_of(request.partitions().begin(), request.partitions().end(),
                     [](const auto& item) { return !item.cancel(); });
}

}  // namespace kvorum
