// Records the log directories that a Kafka broker has chosen for its replicas (KIP-858).
#include <fmt/format.h>

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/brokers/broker_fencing.h"
#include "server/metadata/item_status.h"
#include "server/metadata/request_checks.h"
#include "server/metadata/topics/named_partition.h"
#include "server/metadata/topics/partition_moves.h"
#include "server/metadata/topics/topics_commands.h"

namespace kvorum {
namespace {

// Returns the value of Partition::DirectoryOf for a replica that `broker` has put in `directory`.
// Unregistered ids are not stored, so that a broker cannot grow the table of directories at will.
Uuid StoredDirectory(const Broker& broker, const Uuid& directory) {
  if (!Contains(broker.log_dirs, directory)) {
    return kLostLogDir;
  }
  return broker.log_dirs.size() == 1 ? Uuid() : directory;
}

// One request in progress.
struct DirectoryAssignment {
  const MetadataImage& image;
  const Broker& broker;
  std::set<PartitionKey> seen;
  std::vector<v1::MetadataRecord> records;
};

absl::Status AssignDirectory(const v1::AssignReplicasToDirsRequest::Item& item,
                             DirectoryAssignment& request) {
  const Broker& broker = request.broker;
  v1::TopicRef ref;
  ref.set_topic_id(item.topic_id());
  KVORUM_ASSIGN_OR_RETURN(const NamedPartition named,
                          FindPartition(request.image.topics(), ref, item.partition_index()));
  if (!Contains(named.partition.replicas, broker.id)) {
    return RefusePartition(ErrorReason::NOT_LEADER_OR_FOLLOWER, named.key,
                           fmt::format("broker {} has no replica of it", broker.id));
  }
  const Uuid directory = Uuid::FromBytes(item.log_dir()).value_or(Uuid());
  if (directory.is_zero()) {
    return RefusePartition(ErrorReason::INVALID_REQUEST, named.key,
                           "log_dir is invalid; give 16 bytes that are not all zero");
  }
  if (!request.seen.insert(named.key).second) {
    return RefusePartition(ErrorReason::INVALID_REQUEST, named.key,
                           "it is named more than once in the request; name it once");
  }
  const Uuid before = named.partition.DirectoryOf(broker.id);
  const Uuid after = StoredDirectory(broker, directory);
  if (before == directory || before == after) {
    return absl::OkStatus();
  }
  std::optional<PartitionTarget> target;
  if (!broker.IsOnline(after)) {
    target = LeaveIsr(request.image, named.now(), broker.id, Departure::kUnclean);
  }
  target = target.value_or(PartitionTarget(named.partition));
  target->directory = {broker.id, after};
  request.records.push_back(ChangePartition(named.now(), *target, {request.image}).value());
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<CommandResult<v1::AssignReplicasToDirsResponse>> Execute(
    const CommandContext& context, const v1::AssignReplicasToDirsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckBrokerId(request.broker_id()));
  KVORUM_RETURN_IF_ERROR(
      CheckItemCount("partitions", request.partitions_size(), kMaxPartitionsPerRequest));
  if (!context.image.kafka().is_enabled()) {
    return InvalidRequest("only a Kafka cluster records the log directories of replicas");
  }
  const BrokersImage& brokers = context.image.brokers();
  const BrokerId sender{request.broker_id()};
  KVORUM_RETURN_IF_ERROR(CheckBrokerEpoch(brokers, sender, BrokerEpoch{request.broker_epoch()}));
  CommandResult<v1::AssignReplicasToDirsResponse> result;
  DirectoryAssignment assignment{context.image, *brokers.Find(sender), {}, {}};
  for (const v1::AssignReplicasToDirsRequest::Item& item : request.partitions()) {
    *result.response.add_results()->mutable_status() =
        ToItemStatus(AssignDirectory(item, assignment));
  }
  result.records = std::move(assignment.records);
  result.is_atomic = false;
  return result;
}

}  // namespace kvorum
