// The part of ShardManager that passes events to FailureRules and ServiceMonitor.

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/commands/brokers/leases.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/parking.h"
#include "server/commands/claims/partition_sets.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/configs/config_keys.h"
#include "server/shards/failure_rules.h"
#include "server/shards/parking_records.h"
#include "server/shards/readiness.h"
#include "server/shards/service_monitor.h"
#include "server/shards/shard_manager.h"

namespace kvorum::shards {
namespace {

// Returns what the node serves and prepares after a call that `report` and `response` describe.
FailureRules::Renewal FactsOfRenewal(const MetadataImage& image, BrokerEpoch lease,
                                     const NodeReport& report,
                                     const v1::ClaimPartitionsResponse& response) {
  FailureRules::Renewal renewal;
  for (const Claim* claim : image.claims().OfLease(lease)) {
    const PartitionKey key{claim->topic_id, claim->partition};
    if (image.topics().Find(key.topic_id) == nullptr) {
      continue;
    }
    if (const auto state = report.StateOf(key); state == v1::PartitionOwner::STATE_OPEN) {
      renewal.open.push_back(key);
    } else if (state == v1::PartitionOwner::STATE_OPENING) {
      renewal.pending.insert(key);
    }
  }
  std::ranges::sort(renewal.open);
  for (const PartitionKey& key : ResolvePartitions(image, response.incoming())) {
    renewal.pending.insert(key);
  }
  for (const PartitionKey& key : ResolvePartitions(image, response.standby())) {
    if (!report.prepared_standbys.contains(key)) {
      renewal.pending_standbys.push_back(key);
    }
  }
  return renewal;
}

void AddDeclinedPartitions(const MetadataImage& image, const DeclineBackoffs& declines,
                           v1::DataPlaneStatus& status) {
  constexpr ptrdiff_t kMaxListed = 10;
  const TopicsImage& topics = image.topics();
  for (const auto& [id, nothing] : topics.exclusive) {
    for (const auto& [broker, partitions] : declines.Of(id)) {
      v1::DataPlaneStatus::DeclinedPartitions& declined = *status.add_declined_partitions();
      declined.set_broker_id(broker.value());
      declined.set_node_name(NameOfNode(image, broker));
      declined.set_topic(*topics.Find(id)->name);
      declined.mutable_partition_indexes()->Assign(
          partitions.begin(),
          std::next(partitions.begin(), std::min(std::ssize(partitions), kMaxListed)));
    }
  }
}

}  // namespace

void ShardManager::AfterAppend(TimePoint now) {
  for (const BrokerEpoch epoch : std::exchange(arrived_, {})) {
    const v1::LeaseRecord& lease = *image().claims().FindLease(epoch);
    // A node with a fixed id keeps its epoch when it returns after its lease.
    failures_->Withdraw(BrokerId(lease.broker_id()), epoch, lease.principal());
    const std::optional<BrokerEpoch> replaced = failures_->Register(now, image(), lease);
    monitor_->NoteRegistration(now, *failures_->Find(epoch), replaced.has_value());
    if (replaced.has_value()) {
      MarkTopicsOf(*image().claims().FindLease(*replaced));
    }
  }
}

bool ShardManager::NoteProgress(TimePoint now, const v1::LeaseRecord& lease,
                                v1::ClaimPartitionsResponse& response) {
  const BrokerEpoch epoch(lease.broker_epoch());
  const NodeHistory& node = *failures_->Find(epoch);
  const bool was_passed_over = last_assignment_ >= node.late_at();
  const bool was_replaced = node.is_replaced && failures_->Withdraw(node.id, epoch, node.principal);
  for (const std::string& name : lease.topics()) {
    if (const Topic* topic = was_replaced ? image().topics().Find(name) : nullptr) {
      memories_[topic->id].recalled.insert(node.id);
    }
  }
  FailureRules::Renewal renewal = FactsOfRenewal(image(), epoch, *reports_.Find(epoch), response);
  renewal.declined = std::exchange(declined_, {});
  const FailureRules::Changes changes =
      failures_->NoteRenewal(now, image(), epoch, std::move(renewal));
  for (const PartitionKey& partition : changes.closed) {
    monitor_->NoteClosed(now, partition);
  }
  for (const PartitionKey& partition : changes.opened) {
    monitor_->NoteOpened(partition);
    const TopicMemory& memory = memories_[partition.topic_id];
    if (memory.awaits_openings || memory.has_standbys) {
      marked_.insert(partition.topic_id);
    }
  }
  if (!node.is_proven && HasNothingToTry(image(), *failures_, reports_, lease)) {
    failures_->SetProven(epoch);
  }
  response.set_is_proven(node.is_proven);
  response.set_is_failing(node.is_failing());
  return changes.affects_plan || was_replaced || was_passed_over;
}

void ShardManager::NoteRefusal(const v1::ClaimPartitionsRequest& request, const Caller* caller,
                               const absl::Status& why) {
  const ErrorReason reason = GetErrorReason(why);
  if (request.has_exited() || (reason != ErrorReason::BROKER_ID_NOT_REGISTERED &&
                               reason != ErrorReason::STALE_BROKER_EPOCH)) {
    return;
  }
  const BrokerId id(request.broker_id());
  const BrokerEpoch epoch(request.broker_epoch());
  const std::string principal = caller == nullptr ? "" : caller->principal;
  if (failures_->Withdraw(id, epoch, principal)) {
    MarkAllTopics();
  }
  const NodeHistory* node = failures_->Find(epoch);
  if (node != nullptr && node->id == id &&
      (node->principal.empty() || node->principal == principal)) {
    failures_->Excuse(epoch);
  }
}

void ShardManager::NoteParkingByOperator(const v1::AlterConfigsRequest& request,
                                         const v1::AlterConfigsResponse& response) {
  for (int i = 0; i < std::min(request.resources_size(), response.results_size()); ++i) {
    const v1::ConfigResource& resource = request.resources(i).resource();
    const Topic* topic = image().topics().Find(resource.name());
    if (resource.type() != v1::CONFIG_RESOURCE_TYPE_TOPIC || topic == nullptr ||
        !topic->is_exclusive || response.results(i).status().code() != 0) {
      continue;
    }
    for (const auto& operation : request.resources(i).operations()) {
      const bool parks = operation.operation() == v1::CONFIG_OPERATION_APPEND;
      if (operation.name() != kParkedPartitions ||
          (!parks && operation.operation() != v1::CONFIG_OPERATION_SUBTRACT)) {
        continue;
      }
      for (const int32_t index : ParsePartitionIndexes(operation.value())) {
        failures_->suspects().Forget({topic->id, index});
        if (parks) {
          memories_[topic->id].parked_by_operator.insert(index);
        }
      }
      marked_.insert(topic->id);
    }
  }
}

void ShardManager::ForgetReleasedPartitions(const Topic& topic) {
  const std::set<int32_t> parked = ParkedPartitions(image(), topic);
  for (const int32_t index : ParkedByController(image(), topic)) {
    if (!parked.contains(index)) {
      failures_->suspects().Forget({topic.id, index});
    }
  }
}

void ShardManager::AppendParking(Now now, const Topic& topic, const HeldBackPartitions& held_back) {
  std::vector<v1::MetadataRecord> records = UpdateParking(
      image(), topic, held_back, std::exchange(memories_[topic.id].parked_by_operator, {}));
  if (auto suspects =
          UpdateSuspects(image(), topic, failures_->suspects().OfTopic(now.now, topic.id))) {
    records.push_back(*std::move(suspects));
  }
  if (!records.empty()) {
    records.emplace_back().mutable_write_reason()->set_reason(
        "the controller parks partitions that crash their nodes, and tries them again later");
    marked_.insert(topic.id);
    plan_.AppendBatch(now, std::move(records));
  }
}

void ShardManager::NoteFailure(TimePoint now, BrokerEpoch epoch) {
  const v1::LeaseRecord* lease = image().claims().FindLease(epoch);
  if (lease == nullptr || failures_->Find(epoch)->is_excused) {
    return;
  }
  // The node can have declined the fatal partition in an earlier call.
  std::vector<PartitionKey> declined;
  for (const std::string& name : lease->topics()) {
    if (const Topic* topic = image().topics().Find(name)) {
      DeclinedPartitions of_topic = declines_.Of(topic->id);
      for (const int32_t index : of_topic[BrokerId(lease->broker_id())]) {
        declined.push_back({topic->id, index});
      }
    }
  }
  monitor_->NoteCrash(image(), *lease, CrashKind::kFailed);
  failures_->NoteFailure(now, image(), epoch, declined);
  MarkTopicsOf(*lease);
}

void ShardManager::NoteManualMoves(Now now, const std::vector<v1::MetadataRecord>& records) {
  if (image().topics().exclusive.empty()) {
    return;
  }
  std::map<Uuid, std::vector<OwnerMove>> moves;
  for (const v1::MetadataRecord& record : records) {
    const v1::PartitionChangeRecord& change = record.partition_change();
    const std::optional<Uuid> id = Uuid::FromBytes(change.topic_id());
    if (!id.has_value() || !image().topics().exclusive.Contains(*id)) {
      continue;
    }
    const int32_t index = change.partition_index();
    const Partition before = image().topics().Find(*id)->partitions.Find(index).value();
    const BrokerId to = PlannedOwner(Changed(before, change));
    if (to != PlannedOwner(before)) {
      memories_[*id].chosen[index] = to;
      moves[*id].push_back({index, PlannedOwner(before), to, MoveCause::kOperator});
    }
  }
  for (const auto& [id, of_topic] : moves) {
    monitor_->NoteMoves(now.wall_ms, image(), *image().topics().Find(id), of_topic);
    marked_.insert(id);
  }
}

// A silent node matters only if partitions are on their way to it.
void ShardManager::MarkTopicsOfLateNodes(TimePoint now) {
  while (const std::optional<BrokerEpoch> epoch = late_.FirstDue(now)) {
    late_.Remove(*epoch);
    const NodeHistory& node = *failures_->Find(*epoch);
    if (image().topics().LoadOf(node.id).replicas > std::ssize(node.opened)) {
      MarkTopicsOf(*image().claims().FindLease(*epoch));
    }
  }
}

void ShardManager::Describe(TimePoint now, const MetadataImage& committed,
                            v1::DataPlaneStatus& status) const {
  KVORUM_CHECK(plan_.is_started(), "only a leader can describe the exclusive topics");
  AddDeclinedPartitions(committed, declines_, status);
  monitor_->Describe(now, committed, status);
}

}  // namespace kvorum::shards
