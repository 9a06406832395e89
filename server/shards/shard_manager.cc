#include "server/shards/shard_manager.h"

#include <algorithm>
#include <utility>

#include "server/base/mutants.h"
#include "server/commands/brokers/broker_fencing.h"
#include "server/commands/brokers/leases.h"
#include "server/commands/claims/claims_commands.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/parking.h"
#include "server/commands/claims/topic_settings.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/restored_image.h"
#include "server/shards/failure_rules.h"
#include "server/shards/parking_records.h"
#include "server/shards/service_monitor.h"

namespace kvorum::shards {
namespace {

constexpr Duration kLoadLevellingInterval = std::chrono::seconds(10);
constexpr Duration kLoadLearningTime = std::chrono::minutes(1);

}  // namespace

ShardManager::ShardManager(controller::Plan& plan, uint64_t generation, Duration max_lease)
    : plan_(plan), generation_(generation), max_lease_(max_lease) {}

ShardManager::~ShardManager() = default;

void ShardManager::Start(TimePoint now) {
  started_ = next_assignment_ = now;
  expiries_ = {};
  late_ = {};
  reassignments_ = {};
  memories_.clear();
  declines_ = {};
  delays_ = {};
  loads_ = {};
  written_ends_.clear();
  reports_ = NodeReports();
  failures_ = std::make_unique<FailureRules>();
  monitor_ = std::make_unique<ServiceMonitor>(*failures_, reports_, max_lease_,
                                              [this](const std::string& line) { observer_(line); });
  for (const auto& [id, broker] : image().brokers().brokers) {
    if (broker->is_ephemeral) {
      departed_.insert(id);
    }
  }
  for (const auto& [id, lease] : image().claims().leases) {
    Renew(now, *lease);
    failures_->Adopt(now, image(), *lease);
    if (lease->generation() != generation_) {
      failures_->Excuse(id);
    }
    KVORUM_MUTANT(LeaseNotRestarted, expiries_.Set(id, now));
  }
  for (const auto& [id, nothing] : image().topics().exclusive) {
    if (image().claims().FindAny(*image().topics().Find(id)->name) != nullptr) {
      memories_[id].loads_known_at = now + kLoadLearningTime;
    }
    for (const auto& [index, count] : StoredSuspects(image(), *image().topics().Find(id))) {
      failures_->suspects().Adopt(now, {id, index}, count);
    }
    for (const int32_t index : ParkedByController(image(), *image().topics().Find(id))) {
      failures_->suspects().AdoptParking(now, {id, index});
    }
  }
  MarkAllTopics();
}

void ShardManager::Renew(TimePoint now, const v1::LeaseRecord& lease) {
  const Duration duration = std::chrono::milliseconds(lease.duration_ms());
  expiries_.Set(BrokerEpoch(lease.broker_epoch()), now + duration);
  late_.Set(BrokerEpoch(lease.broker_epoch()), now + duration / 2);
}

void ShardManager::MarkTopic(std::string_view name) {
  if (const Topic* topic = image().topics().Find(name); topic != nullptr && topic->is_exclusive) {
    marked_.insert(topic->id);
  }
}

void ShardManager::MarkTopicsOf(const v1::LeaseRecord& lease) {
  for (const std::string& name : lease.topics()) {
    MarkTopic(name);
  }
}

void ShardManager::MarkAllTopics() {
  brokers_hash_ = image().brokers().state_hash;
  removing_ = image().brokers().removing;
  for (const auto& [id, nothing] : image().topics().exclusive) {
    marked_.insert(id);
  }
}

void ShardManager::NoteCall(TimePoint now, const v1::ClaimPartitionsRequest& request,
                            std::vector<v1::MetadataRecord>& records) {
  const BrokerEpoch epoch(request.broker_epoch());
  if (!request.has_exited()) {
    NoteDeclines(now, request);
    if (request.progress().has_failed()) {
      NoteFailure(now, epoch);
    }
  } else if (IsWitnessCheck(request)) {
    if (image().claims().FindLease(epoch) != nullptr) {
      reports_.NoteWitness(epoch);
    }
  } else if (!records.empty() && failures_->MustAwaitExpiry(epoch)) {
    monitor_->NoteIgnoredExit(*failures_->Find(epoch));
    records.clear();
  } else if (!records.empty()) {
    NoteCrash(now, *image().claims().FindLease(epoch), /*is_witnessed=*/true);
  }
}

void ShardManager::NoteDeclines(TimePoint now, const v1::ClaimPartitionsRequest& request) {
  const BrokerId node(request.broker_id());
  const BrokerEpoch epoch(request.broker_epoch());
  declined_.clear();
  const auto decline = [&](const PartitionKey& partition) {
    if (image().topics().Find(partition.topic_id) != nullptr) {
      declined_.push_back(partition);
    }
    declines_.Note(now, node, partition);
    marked_.insert(partition.topic_id);
  };
  for (const int64_t token : request.declined_tokens()) {
    if (const Claim* claim = image().claims().Find(epoch, token)) {
      decline({claim->topic_id, claim->partition});
    }
  }
  for (const v1::PartitionSet& set : request.progress().declined()) {
    const Topic* topic = image().topics().Find(set.topic());
    for (const int32_t index : set.partition_indexes()) {
      if (topic != nullptr && topic->is_exclusive && index >= 0 &&
          index < topic->partition_count() &&
          (PlannedOwner(topic->partitions.Find(index).value()) == node ||
           reports_.standbys().Find({topic->id, index}) == epoch)) {
        decline({topic->id, index});
      }
    }
  }
}

void ShardManager::BeforeAppend(Now now, const CommandRequest& command,
                                const std::vector<v1::MetadataRecord>& records) {
  for (const v1::MetadataRecord& record : records) {
    if (record.has_lease()) {
      Renew(now.now, record.lease());
      MarkTopicsOf(record.lease());
      const BrokerEpoch epoch(record.lease().broker_epoch());
      if (const v1::LeaseRecord* before = image().claims().FindLease(epoch)) {
        MarkTopicsOf(*before);
      } else {
        arrived_.push_back(epoch);
      }
    } else if (record.has_remove_lease()) {
      OnLeaseEnding(now.now, BrokerEpoch(record.remove_lease().broker_epoch()));
    } else if (record.topic().exclusive()) {
      marked_.insert(Uuid::FromBytes(record.topic().topic_id()).value());
    } else if (record.has_remove_topic()) {
      ForgetTopic(Uuid::FromBytes(record.remove_topic().topic_id()).value());
    } else if (IsExclusiveTopicKey(record.config().name())) {
      MarkTopic(record.config().resource_name());
    } else if (IsExclusiveTopicKey(record.remove_config().name())) {
      MarkTopic(record.remove_config().resource_name());
    }
  }
  if (std::holds_alternative<v1::AlterPartitionReassignmentsRequest>(command) ||
      std::holds_alternative<v1::CommitRequest>(command)) {
    NoteManualMoves(now, records);
  }
}

void ShardManager::OnExecuted(const CommandRequest& command,
                              const google::protobuf::Message& response) {
  if (const auto* request = std::get_if<v1::AlterConfigsRequest>(&command)) {
    NoteParkingByOperator(*request, dynamic_cast<const v1::AlterConfigsResponse&>(response));
  }
}

void ShardManager::AfterCommand(Now now, const CommandRequest& command) {
  if (std::holds_alternative<v1::ClaimPartitionsRequest>(command)) {
    HandleTimer(now);  // the new assignment shares the renewal's sync
  }
}

void ShardManager::ForgetTopic(const Uuid& topic_id) {
  brokers_hash_ = 0;  // the totals of the nodes may have changed, so all topics are marked
  if (!image().topics().exclusive.Contains(topic_id)) {
    return;
  }
  delays_.Forget(topic_id);
  reassignments_.Remove(topic_id);
  memories_.erase(topic_id);
  loads_.ForgetTopic(topic_id);
  reports_.ForgetTopic(topic_id);
  failures_->ForgetTopic(topic_id);
  monitor_->Forget(topic_id);
}

void ShardManager::NoteRenewal(TimePoint now, const v1::ClaimPartitionsRequest& request,
                               v1::ClaimPartitionsResponse& response, bool has_records) {
  const BrokerEpoch epoch(request.broker_epoch());
  const v1::LeaseRecord* lease = image().claims().FindLease(epoch);
  if (lease == nullptr || lease->generation() != generation_ || request.has_exited()) {
    return;
  }
  if (has_records || !written_ends_.contains(epoch)) {
    written_ends_[epoch] = image().provenance().end_offset;
  }
  // A node that leads a partition that it has just released may not be able to claim it again.
  const bool may_lead_in_vain = has_records && response.is_waiting();
  const bool is_first = reports_.Find(epoch) == nullptr;
  const bool has_report_changed =
      reports_.Note(image(), request, response, loads_.Note(image(), request));
  if (is_first) {
    AdoptStandbys(*lease);
  }
  ReportStandbys(now, *lease, response);
  const NodeHistory& node = *failures_->Find(epoch);
  const bool may_need_partition = is_first && node.is_adopted && node.opened.empty();
  if (NoteProgress(now, *lease, response) || has_report_changed || may_lead_in_vain ||
      may_need_partition) {
    MarkTopicsOf(*lease);
  }
  KVORUM_MUTANT(ServiceIdleRenewalIgnored, if (!has_records) return);
  Renew(now, *lease);
}

bool ShardManager::IsCommitted(BrokerEpoch lease) const {
  KVORUM_MUTANT(ClaimAnsweredUncommitted, return true);
  const auto written = written_ends_.find(lease);
  return written != written_ends_.end() && written->second <= plan_.committed_end();
}

bool ShardManager::HaveBrokersChanged() const {
  return !image().topics().exclusive.empty() &&
         (brokers_hash_ != image().brokers().state_hash || removing_ != image().brokers().removing);
}

// Metadata rule X4. The record is deleted when it is not needed, so that a downgrade is possible.
TimePoint ShardManager::GenerationDeadline() const {
  const std::optional<uint64_t> stored = image().claims().granting_generation;
  if (IsInUse() ? stored == generation_ : !stored.has_value()) {
    return kNever;
  }
  bool may_have_lost_leases =
      stored.has_value() ? stored != generation_ : WasRestored(image().provenance());
  KVORUM_MUTANT(LostLeasesIgnored, may_have_lost_leases = false);
  return may_have_lost_leases ? started_ + max_lease_ : started_;
}

TimePoint ShardManager::NextDeadline() const {
  const bool has_changes = !marked_.empty() || !departed_.empty() || HaveBrokersChanged();
  return std::min({has_changes ? next_assignment_ : kNever, expiries_.Next(), late_.Next(),
                   reassignments_.Next(), declines_.NextDeadline(), delays_.NextDeadline(),
                   GenerationDeadline()});
}

void ShardManager::HandleTimer(Now now) {
  ExpireLeases(now);
  if (now.now >= GenerationDeadline()) {
    v1::MetadataRecord record;
    v1::ClaimGenerationRecord& granting = *record.mutable_claim_generation();
    if (IsInUse()) {
      granting.set_generation(generation_);
    }
    plan_.AppendBatch(now, {record});
  }
  if (declines_.Expire(now.now) || HaveBrokersChanged()) {
    MarkAllTopics();
  }
  while (const std::optional<Uuid> topic_id = delays_.TakeDue(now.now)) {
    marked_.insert(*topic_id);
  }
  while (const std::optional<Uuid> topic_id = reassignments_.FirstDue(now.now)) {
    reassignments_.Remove(*topic_id);
    marked_.insert(*topic_id);
  }
  MarkTopicsOfLateNodes(now.now);
  if (now.now >= next_assignment_) {
    AssignMarkedTopics(now);
    UnregisterDepartedNodes(now);
  }
}

void ShardManager::ExpireLeases(Now now) {
  while (const std::optional<BrokerEpoch> lease = expiries_.FirstDue(now.now)) {
    NoteCrash(now.now, *image().claims().FindLease(*lease), /*is_witnessed=*/false);
    OnLeaseEnding(failures_->Find(*lease)->last_renewal, *lease);
    v1::MetadataRecord record;
    record.mutable_remove_lease()->set_broker_epoch(lease->value());
    plan_.AppendBatch(now, {record});
  }
}

void ShardManager::NoteCrash(TimePoint now, const v1::LeaseRecord& lease, bool is_witnessed) {
  for (const std::string& name : lease.topics()) {
    if (const Topic* topic = image().topics().Find(name); topic != nullptr && topic->is_exclusive) {
      memories_[topic->id].expired.insert(BrokerId(lease.broker_id()));
    }
  }
  monitor_->NoteCrash(image(), lease, is_witnessed ? CrashKind::kWitnessed : CrashKind::kExpired);
  failures_->NoteCrash(now, image(), BrokerEpoch(lease.broker_epoch()), is_witnessed);
}

void ShardManager::OnLeaseEnding(TimePoint last_service, BrokerEpoch epoch) {
  const v1::LeaseRecord& lease = *image().claims().FindLease(epoch);
  const BrokerId node(lease.broker_id());
  for (const auto& [partition, since] : failures_->Find(epoch)->opened) {
    monitor_->NoteClosed(last_service, partition);
  }
  failures_->Remove(epoch);
  expiries_.Remove(epoch);
  late_.Remove(epoch);
  written_ends_.erase(epoch);
  reports_.Forget(epoch);
  loads_.ForgetLease(epoch);
  for (auto& [topic_id, memory] : memories_) {
    if (memory.budget.has_value()) {
      memory.budget->ForgetNode(epoch);
    }
  }
  departed_.insert(node);
  MarkTopicsOf(lease);
  // A stopping node can lead partitions of topics that its lease no longer names.
  const auto& hosted = image().topics().hosted;
  for (auto next = hosted.lower_bound(HostedTopic{node, Uuid()});
       next != hosted.end() && next->key.broker == node; ++next) {
    MarkTopic(*image().topics().Find(next->key.topic_id)->name);
  }
}

void ShardManager::UnregisterDepartedNodes(Now now) {
  for (const BrokerId id : std::exchange(departed_, {})) {
    const Broker* node = image().brokers().Find(id);
    if (node != nullptr && node->is_ephemeral &&
        image().claims().FindLease(node->epoch) == nullptr) {
      plan_.AppendIfAny(now, RemoveRegistration(image(), *node));
    }
  }
}

void ShardManager::AssignMarkedTopics(Now now) {
  constexpr int32_t kPartitionsPerTurn = 10'000;
  // With this pause, the nodes that arrive together share one assignment of a large topic.
  constexpr Duration kPausePerThousand = std::chrono::milliseconds(10);
  int32_t examined = 0;
  while (!marked_.empty() && examined < kPartitionsPerTurn) {
    // The topics take turns, so that frequent changes of one cannot delay the others.
    const auto next = marked_.upper_bound(last_assigned_);
    last_assigned_ = marked_.extract(next == marked_.end() ? marked_.begin() : next).value();
    if (const Topic* topic = image().topics().Find(last_assigned_)) {
      examined += topic->partition_count();
      Assign(now, *topic);
    }
  }
  next_assignment_ = now.now + (marked_.empty() ? examined / 1'000 : 0) * kPausePerThousand;
}

AssignmentHints ShardManager::TakeHints(TimePoint now, const Topic& topic) {
  const TopicSettings settings = TopicSettings::Of(image(), topic);
  TopicMemory& memory = memories_[topic.id];
  memory.has_standbys = settings.has_standbys;
  if (!settings.has_standbys) {
    reports_.standbys().ForgetTopic(topic.id);
  }
  AssignmentHints hints{.declined = declines_.Of(topic.id),
                        .reports = reports_,
                        .delays_levelling = delays_.MustWait(now, image(), topic),
                        .awaits_more_nodes = settings.levelling_delay > Duration::zero(),
                        .failures = failures_.get(),
                        .now = now,
                        .chosen = memory.chosen,
                        .recalled = std::exchange(memory.recalled, {}),
                        .expired = std::exchange(memory.expired, {})};
  if (settings.levels_by_load) {
    hints.delays_levelling |= now < memory.loads_known_at;
    hints.load = loads_.Estimate(topic, std::move(memory.budget).value_or(MoveBudget(now)));
    hints.load->budget.Refill(now, settings.moves_per_hour);
  }
  return hints;
}

void ShardManager::Assign(Now now, const Topic& topic) {
  ForgetReleasedPartitions(topic);
  Assignment assignment = AssignOwners(topic, {.image = image()}, TakeHints(now.now, topic));
  TopicMemory& memory = memories_[topic.id];
  memory.budget = std::move(assignment.budget);
  if (memory.budget.has_value()) {
    assignment.valid_until = std::min(assignment.valid_until, now.now + kLoadLevellingInterval);
  }
  for (const auto& [index, standby] : assignment.standby_changes) {
    reports_.standbys().Set({topic.id, index}, standby);
  }
  last_assignment_ = now.now;
  memory.awaits_openings = assignment.awaits_openings;
  for (const OwnerMove& move : assignment.moves) {
    memory.chosen.erase(move.index);
  }
  reassignments_.Set(topic.id, assignment.valid_until);
  monitor_->Watch(now.now, image(), topic);
  monitor_->NotePlan(now.now, topic, TopicSettings::Of(image(), topic), assignment);
  monitor_->NoteParkings(now.now, topic, assignment.held_back);
  reports_.SetHeldBack(topic.id, assignment.held_back);
  const Uuid topic_id = topic.id;  // an append ends the life of `topic`
  if (!assignment.records.empty()) {
    AppendMoves(now, topic, assignment);
  }
  AppendParking(now, *image().topics().Find(topic_id), assignment.held_back);
}

void ShardManager::AppendMoves(Now now, const Topic& topic, Assignment& assignment) {
  std::vector<v1::MetadataRecord>& records = assignment.records;
  if (!assignment.moves.empty()) {
    records.emplace_back().mutable_write_reason()->set_reason(
        monitor_->NoteMoves(now.wall_ms, image(), topic, assignment.moves));
  }
  // The nodes' totals change, which their other topics may have to even out.
  for (const auto& [epoch, lease] : image().claims().leases) {
    if (lease->topics_size() > 1 && Serves(*lease, topic)) {
      MarkTopicsOf(*lease);
    }
  }
  marked_.erase(topic.id);
  plan_.AppendIfAny(now, std::move(records));
}

}  // namespace kvorum::shards
