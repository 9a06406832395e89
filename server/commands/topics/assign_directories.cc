// Records the log directories that a Kafka broker has chosen for its replicas (KIP-858).
#include <fmt/format.h>

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/item_status.h"
#include "server/commands/partitions/named_partition.h"
#include "server/commands/partitions/partition_moves.h"
#include "server/commands/partitions/topic_settings.h"
#include "server/commands/topics/topics_commands.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

// Returns the value of Partition::DirectoryOf for a replica that `broker` has put in `directory`.
Uuid StoredDirectory(const Broker& broker, const Uuid& directory) {
  return broker.log_dirs.size() == 1 && directory != kLostLogDir ? Uuid() : directory;
}

// One request in progress.
struct DirectoryAssignment {
  const MetadataImage& image;
  const Broker& broker;
  bool has_rival;  // another process is trying to register with the broker's id
  std::set<PartitionKey> seen;
  std::vector<v1::MetadataRecord> records;
};

std::optional<v1::MetadataRecord> ChangeDirectory(const MetadataImage& image,
                                                  const PartitionNow& now, const Broker& broker,
                                                  const Uuid& directory) {
  const ActiveBrokers active{.image = image};
  const Uuid before = now.partition.DirectoryOf(broker.id);
  Uuid after = StoredDirectory(broker, directory);
  PartitionTarget target(now.partition);
  if (!broker.IsOnline(after)) {
    target = LeaveIsr(image, now, broker.id, Departure::kUnclean).value_or(target);
  }
  // Metadata rule P8.
  if (active.rules.marks_empty_replicas && now.partition.leader == kNoLeader &&
      !broker.IsOnline(before) && before != EmptyReplicaMark(directory)) {
    after = broker.IsOnline(after) ? EmptyReplicaMark(before) : before;
    if (IsUncleanElectionEnabled(image, now.topic)) {
      target.election = Election::kUnclean;
    }
  }
  target.directory = {broker.id, after};
  return ChangePartition(now, target, active);
}

absl::Status AssignDirectory(const v1::AssignReplicasToDirsRequest::Item& item,
                             DirectoryAssignment& request) {
  const Broker& broker = request.broker;
  v1::TopicRef ref;
  ref.set_topic_id(item.topic_id());
  KVORUM_ASSIGN_OR_RETURN(const NamedPartition named,
                          FindPartition(request.image.topics(), ref, item.partition_index()));
  if (!Contains(named.partition.replicas, broker.id)) {
    return RefusePartition(ErrorReason::NOT_LEADER_OR_FOLLOWER, named,
                           fmt::format("broker {} has no replica of it", broker.id));
  }
  const Uuid directory = Uuid::FromBytes(item.log_dir()).value_or(Uuid());
  if (directory.is_zero()) {
    return RefusePartition(ErrorReason::INVALID_REQUEST, named,
                           "log_dir is invalid; give 16 bytes that are not all zero");
  }
  if (!request.seen.insert(named.key).second) {
    return RefusePartition(ErrorReason::INVALID_REQUEST, named,
                           "it is named more than once in the request; name it once");
  }
  const Uuid before = named.partition.DirectoryOf(broker.id);
  // A process that is not registered yet takes the broker epoch from the metadata. Brokers repeat a
  // refused assignment, so it succeeds after their registration.
  if (directory != kLostLogDir && !Contains(broker.log_dirs, directory)) {
    return RefusePartition(
        ErrorReason::STALE_BROKER_EPOCH, named,
        fmt::format("broker {} has not registered the log directory {}; register first", broker.id,
                    directory));
  }
  if (before == directory || before == StoredDirectory(broker, directory)) {
    return absl::OkStatus();
  }
  if (request.has_rival && !before.is_zero()) {
    return RefusePartition(
        ErrorReason::STALE_BROKER_EPOCH, named,
        fmt::format("two processes claim to be broker {}; try again later", broker.id));
  }
  if (auto record = ChangeDirectory(request.image, named.now(), broker, directory)) {
    request.records.push_back(*std::move(record));
  }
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
  DirectoryAssignment assignment{
      context.image, *brokers.Find(sender), context.liveness.HasRival(sender), {}, {}};
  for (const v1::AssignReplicasToDirsRequest::Item& item : request.partitions()) {
    *result.response.add_results()->mutable_status() =
        ToItemStatus(AssignDirectory(item, assignment));
  }
  result.records = std::move(assignment.records);
  result.is_atomic = false;
  return result;
}

}  // namespace kvorum
