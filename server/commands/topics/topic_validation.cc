#include "server/commands/topics/topic_validation.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/ephemeral_nodes.h"

namespace kvorum {
namespace {

absl::Status InvalidAssignment(int32_t index, std::string_view why) {
  return MakeError(ErrorReason::INVALID_REPLICA_ASSIGNMENT,
                   fmt::format("assignment of partition {}: {}", index, why));
}

absl::StatusOr<BrokerList> ValidateReplicas(const v1::ReplicaAssignment& assignment,
                                            const BrokersImage& brokers) {
  const int32_t index = assignment.partition_index();
  if (assignment.replicas().empty()) {
    return InvalidAssignment(index, "it has no replicas; name at least one broker");
  }
  if (assignment.replicas_size() > static_cast<int>(kMaxReplicas)) {
    return InvalidAssignment(index, fmt::format("it has {} replicas; the limit is {}",
                                                assignment.replicas_size(), kMaxReplicas));
  }
  BrokerList replicas;
  bool has_active = false;
  for (const int32_t raw_id : assignment.replicas()) {
    const BrokerId id{raw_id};
    if (std::find(replicas.begin(), replicas.end(), id) != replicas.end()) {
      return InvalidAssignment(index, fmt::format("broker {} is named twice; name it once", id));
    }
    const Broker* broker = brokers.Find(id);
    if (broker == nullptr) {
      return InvalidAssignment(
          index, fmt::format("broker {} is not registered; use registered brokers", id));
    }
    if (const absl::Status status = CheckNotEphemeral(brokers, id); !status.ok()) {
      return InvalidAssignment(index, MessageOf(status));
    }
    if (broker->is_drained) {
      return InvalidAssignment(index, fmt::format("broker {} is drained and gets no new replicas; "
                                                  "undrain it, or use another",
                                                  id));
    }
    if (brokers.removing.contains(id)) {
      return InvalidAssignment(
          index,
          fmt::format("broker {} is being removed and gets no new replicas; use another", id));
    }
    if (broker->IsCordoned()) {
      return InvalidAssignment(index, CordonedBrokerMessage(id));
    }
    has_active |= brokers.IsActive(id);
    replicas.push_back(id);
  }
  if (!has_active) {
    return InvalidAssignment(
        index,
        "all its brokers are fenced or shutting down, so none could lead; name an active one");
  }
  return replicas;
}

}  // namespace

std::string CordonedBrokerMessage(BrokerId id) {
  return fmt::format(
      "all log directories of broker {} are cordoned; change its cordoned.log.dirs, or use another "
      "broker",
      id);
}

absl::StatusOr<std::vector<BrokerList>> ValidateAssignments(
    const google::protobuf::RepeatedPtrField<v1::ReplicaAssignment>& assignments,
    const AssignmentRules& rules, const BrokersImage& brokers) {
  std::map<int32_t, const v1::ReplicaAssignment*> by_index;
  for (const v1::ReplicaAssignment& assignment : assignments) {
    if (!by_index.emplace(assignment.partition_index(), &assignment).second) {
      return InvalidAssignment(assignment.partition_index(), "it is given twice; give it once");
    }
  }
  size_t replica_count = static_cast<size_t>(rules.replication_factor);
  std::vector<BrokerList> partitions;
  for (const auto& [index, assignment] : by_index) {
    const int32_t expected = rules.first_index + static_cast<int32_t>(partitions.size());
    if (index != expected) {
      return InvalidAssignment(
          index, fmt::format("partition {} should come here; number them from {} without gaps",
                             expected, rules.first_index));
    }
    KVORUM_ASSIGN_OR_RETURN(BrokerList replicas, ValidateReplicas(*assignment, brokers));
    replica_count = replica_count == 0 ? replicas.size() : replica_count;
    if (replicas.size() != replica_count) {
      return InvalidAssignment(
          index,
          fmt::format("it has {} replicas, not {}; give all partitions of a topic the same number",
                      replicas.size(), replica_count));
    }
    partitions.push_back(std::move(replicas));
  }
  return partitions;
}

v1::PartitionRecord MakeNewPartition(const Uuid& topic_id, int32_t index,
                                     const BrokerList& replicas, const BrokersImage& brokers) {
  Partition partition;
  partition.replicas = replicas;
  for (const BrokerId id : replicas) {
    if (brokers.IsActive(id)) {
      partition.isr.push_back(id);
    }
  }
  KVORUM_CHECK(!partition.isr.empty(), "partition {} of topic {} has no active replica", index,
               topic_id);
  partition.leader = std::ranges::min(partition.isr, {},
                                      [&brokers](BrokerId id) { return brokers.IsStalled(id); });
  return partition.ToRecord(topic_id, index);
}

}  // namespace kvorum
