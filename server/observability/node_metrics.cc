#include "server/observability/node_metrics.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/common/health/health.h"
#include "server/controller/balance_driver.h"
#include "server/metadata/kafka_features.h"
#include "server/node/describe_quorum.h"
#include "server/observability/budget_metrics.h"
#include "server/observability/shown_broker_state.h"
#include "server/observability/store_metrics.h"
#include "server/runtime/await.h"

namespace kvorum {
namespace {

constexpr auto kPatience = std::chrono::seconds(1);
constexpr size_t kMaxObserversShown = 32;
constexpr size_t kMaxBrokersShown = 200;
constexpr std::array<std::string_view, 7> kRaftStates = {
    "leader", "follower", "candidate", "prospective", "unattached", "resigned", "observer"};
constexpr std::array kBrokerStateLabels = {std::pair{ShownBroker::STATE_ACTIVE, "active"},
                                           std::pair{ShownBroker::STATE_DRAINED, "drained"},
                                           std::pair{ShownBroker::STATE_ABSENT, "absent"},
                                           std::pair{ShownBroker::STATE_FENCED, "fenced"},
                                           std::pair{ShownBroker::STATE_STOPPING, "stopping"}};

// Metrics that only the active controller has.
struct ControllerMetrics {
  std::map<ShownBroker::State, int> brokers;
  std::vector<std::pair<BrokerId, int64_t>> broker_lags;  // of the brokers that have reported
  v1::DescribeQuorumResponse view;                        // the input of the health model
  std::shared_ptr<const v1::BalanceStatus> balance;       // null if balancing is not in use
};

struct NodeMetrics {
  Now now;
  raft::RaftDescription raft;
  std::optional<SnapshotManifest> snapshot;  // the newest
  std::shared_ptr<const MetadataImage> image;
  std::optional<ControllerMetrics> controller;  // absent on standbys
  DiskSpace disk;
  int64_t disk_reserve_bytes = 0;
  bool is_read_only = false;
  int64_t appended_records = 0;
  int64_t fetched_records = 0;
  int64_t expired_sessions = 0;
  int64_t policy_warnings = 0;
  int64_t unclean_elections = 0;
};

struct PublisherMetrics {
  size_t subscribers = 0;
  int64_t slow_endings = 0;
  int64_t max_lag = 0;
  size_t tail_bytes = 0;
};

std::optional<ControllerMetrics> AskController(Now now, const Node& node) {
  const BrokerLiveness* liveness = node.active_controller().liveness();
  if (liveness == nullptr) {
    return std::nullopt;
  }
  ControllerMetrics numbers;
  numbers.balance = node.active_controller().balance().status();
  const MetadataImage& image = *node.committed_image();
  numbers.view = DescribeQuorum(node.core().Describe(), node.peers(), now.now);
  numbers.view.mutable_header()->set_node_id(node.peers().self().node_id.value());
  numbers.view.set_active_controller(true);
  *numbers.view.mutable_data_plane() =
      DescribeDataPlane(image, *liveness, node.active_controller().generation());
  node.active_controller().DescribeDuties(now, image, *numbers.view.mutable_data_plane());
  for (const auto& [id, broker] : image.brokers().brokers) {
    ++numbers.brokers[ShownStateOf(image, *broker)];
    if (const std::optional<Offset> applied = liveness->AppliedOffset(id)) {
      numbers.broker_lags.emplace_back(
          id, std::max<int64_t>(0, image.provenance().end_offset - *applied));
    }
  }
  return numbers;
}

std::future<NodeMetrics> AskNode(NodeRunner& runner) {
  const auto answer = std::make_shared<std::promise<NodeMetrics>>();
  runner.Inspect([answer](Now now, const Node& node) {
    const auto& snapshots = node.core().snapshots();
    const controller::ActiveController& active = node.active_controller();
    answer->set_value(
        {.now = now,
         .raft = node.core().Describe(),
         .snapshot = snapshots.empty() ? std::nullopt : std::optional(snapshots.back()),
         .image = node.committed_image(),
         .controller = AskController(now, node),
         .disk = node.disk_space().space(),
         .disk_reserve_bytes = node.disk_space().reserve_bytes(),
         .is_read_only = node.is_read_only(),
         .appended_records = node.log_meter().appended_records(),
         .fetched_records = node.log_meter().fetched_records(),
         .expired_sessions = active.expired_sessions(),
         .policy_warnings = active.policy_warnings(),
         .unclean_elections = active.unclean_elections()});
  });
  return answer->get_future();
}

std::future<PublisherMetrics> AskPublisher(NodeRunner& runner) {
  const auto answer = std::make_shared<std::promise<PublisherMetrics>>();
  runner.publisher().Post([answer](Now, publish::UpdatePublisher& publisher) {
    answer->set_value({.subscribers = publisher.subscription_count(),
                       .slow_endings = publisher.slow_endings(),
                       .max_lag = publisher.max_lag(),
                       .tail_bytes = publisher.tail_bytes()});
  });
  return answer->get_future();
}

template <typename T>
double ToDouble(T number) {
  return static_cast<double>(number);
}
double ToDouble(Offset offset) { return static_cast<double>(offset.value()); }

void AddRaft(const raft::RaftDescription& raft, MetricSnapshot& page) {
  const bool takes_part = raft.is_voter || raft.role == raft::Role::kLeader;
  page.AddStates("kvorum_raft_state", kRaftStates,
                 takes_part ? raft::RoleName(raft.role) : "observer");
  page.Add("kvorum_raft_epoch", raft.epoch.value());
  page.Add("kvorum_raft_leader_id",
           raft.heard_leader_id.has_value() ? raft.heard_leader_id->value() : -1);
  page.Add("kvorum_raft_voters", ToDouble(raft.voters.size()));
  if (raft.failures_tolerated.has_value()) {
    page.Add("kvorum_raft_failures_tolerated", *raft.failures_tolerated);
  }
  page.Add("kvorum_raft_high_watermark",
           raft.high_watermark.has_value() ? ToDouble(*raft.high_watermark) : -1);
  page.Add("kvorum_raft_log_end_offset", ToDouble(raft.log_end.offset));
  page.Add("kvorum_raft_log_start_offset", ToDouble(raft.log_start_offset));
  page.Add("kvorum_raft_durable_end_offset", ToDouble(raft.durable_end_offset));
  page.AddStates("kvorum_disk_state", kDiskStates, raft.is_quarantined ? "quarantined" : "sound");
}

void AddReplicas(const NodeMetrics& node, MetricSnapshot& page) {
  if (node.raft.role != raft::Role::kLeader) {
    return;
  }
  std::vector<const raft::ReplicaDescription*> shown;
  size_t observers = 0;
  for (const raft::ReplicaDescription& replica : node.raft.replicas) {
    observers += replica.is_voter ? 0 : 1;
    if (replica.last_fetch.has_value() && (replica.is_voter || observers <= kMaxObserversShown)) {
      shown.push_back(&replica);
    }
  }
  page.Add("kvorum_raft_observers", ToDouble(observers));
  const auto id_of = [](const raft::ReplicaDescription& replica) {
    return MetricSnapshot::Labels{{"node_id", std::to_string(replica.key.node_id.value())}};
  };
  for (const raft::ReplicaDescription* replica : shown) {
    const Offset end = replica->log_end_offset.value_or(Offset(0));
    page.Add("kvorum_follower_lag_records",
             ToDouble(std::max<int64_t>(0, node.raft.durable_end_offset - end)), id_of(*replica));
  }
  for (const raft::ReplicaDescription* replica : shown) {
    page.Add("kvorum_follower_fetch_age_seconds",
             std::chrono::duration<double>(node.now.now - *replica->last_fetch).count(),
             id_of(*replica));
  }
}

void AddDisk(const NodeMetrics& node, MetricSnapshot& page) {
  page.Add("kvorum_disk_size_bytes", ToDouble(node.disk.size_bytes));
  page.Add("kvorum_disk_free_bytes", ToDouble(node.disk.free_bytes));
  page.Add("kvorum_disk_reserve_bytes", ToDouble(node.disk_reserve_bytes));
  if (node.raft.role == raft::Role::kLeader) {
    page.Add("kvorum_read_only", node.is_read_only ? 1 : 0);
  }
  if (node.snapshot.has_value()) {
    page.Add("kvorum_snapshot_bytes", ToDouble(node.snapshot->size_bytes));
    page.Add("kvorum_snapshot_timestamp_seconds",
             ToDouble(node.snapshot->last_append_time_ms) / 1000);
  }
}

void AddMetadata(const NodeMetrics& node, MetricSnapshot& page) {
  const Provenance& provenance = node.image->provenance();
  page.Add("kvorum_metadata_applied_offset", ToDouble(provenance.end_offset));
  if (provenance.append_time_ms > 0) {
    page.Add("kvorum_metadata_applied_lag_seconds",
             ToDouble(std::max<int64_t>(0, node.now.wall_ms - provenance.append_time_ms)) / 1000);
  }
  page.Add("kvorum_metadata_version", node.image->features().metadata_level());
  page.Add("kvorum_topics", ToDouble(node.image->topics().by_id.size()));
  page.Add("kvorum_partitions", ToDouble(node.image->topics().partition_count));
}

void AddBrokers(ControllerMetrics numbers, MetricSnapshot& page) {
  for (const auto& [state, label] : kBrokerStateLabels) {
    page.Add("kvorum_brokers", numbers.brokers[state], {{"state", label}});
  }
  const auto id_of = [](BrokerId broker) {
    return MetricSnapshot::Labels{{"broker", std::to_string(broker.value())}};
  };
  std::stable_sort(numbers.broker_lags.begin(), numbers.broker_lags.end(),
                   [](const auto& a, const auto& b) { return a.second > b.second; });
  const size_t shown = std::min(numbers.broker_lags.size(), kMaxBrokersShown);
  for (const auto& [broker, lag] : std::span(numbers.broker_lags).first(shown)) {
    page.Add("kvorum_broker_lag_records", ToDouble(lag), id_of(broker));
  }
}

void AddHealth(const v1::HealthReport& report, MetricSnapshot& page) {
  for (const auto& [name, area] : {std::pair{health::kQuorumArea, &report.quorum()},
                                   {health::kDataPlaneArea, &report.data_plane()}}) {
    for (const char* state :
         {health::kHealthy, health::kDegraded, health::kUnavailable, health::kUnknown}) {
      page.Add("kvorum_health_state", area->state() == state ? 1 : 0,
               {{"area", name}, {"state", state}});
    }
  }
  for (const std::string_view kind : health::kKindNames) {
    const auto count =
        std::count_if(report.problems().begin(), report.problems().end(),
                      [kind](const auto& problem) { return problem.kind() == kind; });
    page.Add("kvorum_health_problems", ToDouble(count), {{"kind", std::string(kind)}});
  }
  page.Add("kvorum_quorum_fault_tolerance", report.quorum().fault_tolerance());
  page.Add("kvorum_brokers_lagging", report.lagging_brokers_size());
}

void AddBalance(const v1::BalanceStatus& status, MetricSnapshot& page) {
  constexpr std::array<std::string_view, 4> kStates = {"idle", "running", "paused", "blocked"};
  page.AddStates("kvorum_balance_state", kStates,
                 kStates.at(std::max(status.state() - v1::BalanceStatus::STATE_IDLE, 0)));
  page.Add("kvorum_balance_running_moves", status.running_size());
  page.Add("kvorum_balance_remaining_moves", ToDouble(status.remaining_moves()));
  page.Add("kvorum_balance_remaining_bytes", ToDouble(status.remaining_bytes()));
  page.Add("kvorum_balance_stalled_moves", status.stalled_moves());
  page.Add("kvorum_balance_unsized_brokers", status.healing_lacks_sizes_of_size());
}

void AddServiceMetrics(const v1::DataPlaneStatus& status, MetricSnapshot& page) {
  page.Add("kvorum_unserved_partitions", ToDouble(status.service_unserved_count()));
  page.Add("kvorum_unassigned_partitions", ToDouble(status.unassigned_partition_count()));
  for (const auto& service : status.services()) {
    page.Add("kvorum_service_unserved_partitions", service.unserved_count(),
             {{"topic", service.topic()}});
  }
  for (const auto& service : status.services()) {
    page.Add("kvorum_service_parked_partitions", service.parked_by_controller().count(),
             {{"topic", service.topic()}, {"parked_by", "controller"}});
    page.Add("kvorum_service_parked_partitions", service.parked_by_operator().count(),
             {{"topic", service.topic()}, {"parked_by", "operator"}});
  }
  for (const auto& service : status.services()) {
    page.Add("kvorum_service_crashes_total", ToDouble(service.crash_count()),
             {{"topic", service.topic()}});
  }
  for (const auto& service : status.services()) {
    for (const auto& moves : service.moves()) {
      page.Add("kvorum_service_moves_total", ToDouble(moves.count()),
               {{"topic", service.topic()}, {"cause", moves.cause()}});
    }
  }
}

void AddController(const NodeMetrics& node, MetricSnapshot& page) {
  page.Add("kvorum_controller_active", node.controller.has_value() ? 1 : 0);
  page.Add("kvorum_broker_sessions_expired_total", ToDouble(node.expired_sessions));
  page.Add("kvorum_policy_warnings_total", ToDouble(node.policy_warnings));
  page.Add("kvorum_unclean_elections_total", ToDouble(node.unclean_elections));
  if (!node.controller.has_value()) {
    return;
  }
  AddStoreMetrics(*node.image, page);
  AddHealth(health::Assess(node.controller->view), page);
  AddBrokers(*node.controller, page);
  const auto& balance = node.controller->balance;
  AddBalance(balance == nullptr ? v1::BalanceStatus::default_instance() : *balance, page);
  const TopicsImage& topics = node.image->topics();
  page.Add("kvorum_offline_partitions", ToDouble(topics.count(PartitionTrait::kLeaderless)));
  const v1::DataPlaneStatus& data_plane = node.controller->view.data_plane();
  AddServiceMetrics(data_plane, page);
  if (data_plane.has_room()) {
    page.Add("kvorum_memory_capacity_bytes", ToDouble(data_plane.room().memory_capacity()));
    page.Add("kvorum_memory_keys_bytes", ToDouble(data_plane.room().key_memory()));
    page.Add("kvorum_memory_history_bytes", ToDouble(data_plane.room().history_memory()));
  }
  page.Add("kvorum_under_replicated_partitions",
           ToDouble(data_plane.under_replicated_partition_count()));
  page.Add("kvorum_under_min_isr_partitions", ToDouble(data_plane.under_min_isr_partition_count()));
  page.Add("kvorum_preferred_replica_imbalance",
           ToDouble(topics.count(PartitionTrait::kNotPreferredLeader)));
}

KraftValues KraftValuesOf(const NodeMetrics& node) {
  const MetadataImage& image = *node.image;
  const Provenance& applied = image.provenance();
  KraftValues values;
  for (const auto& [id, broker] : image.brokers().brokers) {
    ++(broker->is_fenced ? values.fenced_brokers : values.active_brokers);
  }
  values.offline_partitions = ToDouble(image.topics().count(PartitionTrait::kLeaderless));
  values.preferred_replica_imbalance =
      ToDouble(image.topics().count(PartitionTrait::kNotPreferredLeader));
  values.last_applied_offset = ToDouble(applied.end_offset - 1);
  values.metadata_version = image.features().LevelOf(kKafkaVersionFeature);
  // An idle KRaft keeps this lag small with no-op records, so idle time must not count here.
  const bool has_caught_up = node.raft.heard_leader_id.has_value() &&
                             node.raft.high_watermark.has_value() &&
                             applied.end_offset >= *node.raft.high_watermark;
  if (!has_caught_up) {
    values.applied_lag_ms =
        ToDouble(std::max<int64_t>(0, node.now.wall_ms - applied.append_time_ms));
  }
  return values;
}

void AddPublisher(const PublisherMetrics& publisher, MetricSnapshot& page) {
  page.Add("kvorum_stream_subscribers", ToDouble(publisher.subscribers));
  page.Add("kvorum_stream_max_lag_records", ToDouble(publisher.max_lag));
  page.Add("kvorum_stream_slow_endings_total", ToDouble(publisher.slow_endings));
  page.Add("kvorum_stream_tail_bytes", ToDouble(publisher.tail_bytes));
}

}  // namespace

void AddNode(NodeRunner& runner, MetricSnapshot& page) {
  std::future<NodeMetrics> node_answer = AskNode(runner);
  std::future<PublisherMetrics> publisher_answer = AskPublisher(runner);
  const auto until = std::chrono::steady_clock::now() + kPatience;
  if (const std::optional<NodeMetrics> node = Await(std::move(node_answer), until)) {
    AddController(*node, page);
    AddRaft(node->raft, page);
    page.Add("kvorum_appended_records_total", ToDouble(node->appended_records));
    page.Add("kvorum_fetched_records_total", ToDouble(node->fetched_records));
    AddReplicas(*node, page);
    AddDisk(*node, page);
    AddMetadata(*node, page);
    if (node->image->kafka().is_enabled()) {
      page.AddKraftNames(KraftValuesOf(*node));
    }
  }
  if (const std::optional<PublisherMetrics> publisher = Await(std::move(publisher_answer), until)) {
    AddPublisher(*publisher, page);
  }
  // These do not depend on a response from the loops, and help to explain a missing one.
  AddBudgets(runner.budgets().Report(), page);
  page.Add("kvorum_requests_waiting", ToDouble(runner.waiting_requests()));
  for (const auto& [loop, busy] :
       {std::pair{"node", runner.busy_time()}, {"publish", runner.publisher().busy_time()}}) {
    page.Add("kvorum_loop_busy_seconds_total", std::chrono::duration<double>(busy).count(),
             {{"loop", loop}});
  }
  for (size_t i = 0; i < EventLoop::kLongTurnMillis.size(); ++i) {
    page.Add("kvorum_loop_long_turns_total", ToDouble(runner.long_turns(i)),
             {{"milliseconds", std::to_string(EventLoop::kLongTurnMillis[i])}});
  }
}

}  // namespace kvorum
