#include "server/daemon/daemon.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <system_error>
#include <utility>

#include "server/admin/diagnosis.h"
#include "server/admin/inventory_pages.h"
#include "server/admin/page.h"
#include "server/admin/scrape.h"
#include "server/admin/stop_check.h"
#include "server/base/background_free.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/log_output.h"
#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/kafka_settings.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/config/safe_defaults.h"
#include "server/daemon/etcd_setup.h"
#include "server/daemon/process_memory.h"
#include "server/daemon/start_guards.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/record_codec.h"
#include "server/node/describe_quorum.h"
#include "server/observability/node_metrics.h"
#include "server/offline/format.h"
#include "server/offline/offline_replica.h"
#include "server/rpc/transport/shared_loop_heartbeat.h"
#include "server/security/access_policy.h"
#include "storage/datadir/export_marker.h"
#include "storage/rocksdb/rocksdb_storage.h"

namespace kvorum {
namespace {

// On top of what the node itself may take: its loops, its subscribers' last messages.
constexpr Duration kShutdownSlack = std::chrono::milliseconds(2000);
constexpr Duration kLastAnswerGrace = std::chrono::milliseconds(500);
constexpr Duration kInspectTimeout = std::chrono::seconds(1);

NodeConfig MakeNodeConfig(const ServerConfig& config, const MetaProperties& properties,
                          const std::string& client_endpoint) {
  std::vector<raft::Voter> voters;
  for (const InitialVoter& voter : properties.initial_voters) {
    voters.push_back({voter.key, {voter.host, voter.port}});
  }
  NodeConfig node;
  node.client_endpoint = client_endpoint;
  node.is_exposed = IsExposed(config);
  if (const std::optional<HostPort> kafka = KafkaEndpoint(config)) {
    node.kafka_endpoint = {kafka->host, kafka->port};
  }
  node.standby = config.standby_node_id.transform([](int32_t id) { return NodeId(id); });
  node.promotion.kafka_directory_id = config.kafka_directory_id;
  node.promotion.auto_join = config.auto_join;
  for (const auto& [id, address] : config.static_voters) {
    node.promotion.static_voters[NodeId(id)] = {address.host, address.port};
  }
  node.controller.policy = {
      .allows_topic_deletion = config.topic_deletion,
      .has_remote_storage = config.kafka_remote_storage,
      .static_configs = std::make_shared<StaticConfigs>(config.kafka_static_configs)};
  node.raft.cluster_id = properties.cluster_id;
  node.raft.generation = properties.generation;
  node.raft.self = {properties.node_id, properties.directory_id};
  node.raft.bootstrap_voters = raft::VoterSet(std::move(voters));
  node.raft.election_timeout = config.quorum_election_timeout;
  node.raft.fetch_timeout = config.quorum_fetch_timeout;
  node.raft.fetch_max_wait = config.quorum_fetch_max_wait;
  node.raft.request_timeout = config.quorum_request_timeout;
  node.raft.retry_backoff = config.quorum_retry_backoff;
  node.raft.shutdown_timeout = config.shutdown_timeout;
  for (const HostPort& server : config.quorum_bootstrap_servers) {
    node.raft.bootstrap_servers.push_back({server.host, server.port});
  }
  if (config.controller_advertised.has_value()) {
    node.raft.advertised_address = {config.controller_advertised->host,
                                    config.controller_advertised->port};
  }
  node.raft.starts_at_clock_epoch = node.kafka_endpoint.has_value();
  node.raft.is_observer_only = config.observer;
  node.raft.disk_stall_timeout = config.quorum_disk_stall_timeout;
  node.raft.loop_stall_timeout = config.quorum_loop_stall_timeout;
  node.raft.fetch_max_bytes = static_cast<uint32_t>(config.quorum_fetch_max_bytes);
  node.snapshots.max_log_bytes = config.snapshot_max_log_bytes;
  node.snapshots.max_interval = config.snapshot_max_interval;
  node.snapshots.retention_bytes = config.log_retention_bytes;
  node.snapshots.retention_age = config.log_retention_age;
  const auto memory = std::make_shared<ProcessMemory>(config);
  node.memory_capacity = memory->InitialCapacity();
  node.memory_source = memory;
  node.disk_space.reserve_bytes = config.disk_reserve_bytes;
  node.disk_space.largest_write_bytes = kMaxBatchBytes;
  node.controller.policy.max_lease = config.max_lease;
  AddEtcdSettings(config, node);
  node.controller.broker_session_timeout = config.broker_session_timeout;
  node.controller.requests.max_count = static_cast<size_t>(config.request_id_max_count);
  node.controller.requests.max_bytes = static_cast<size_t>(config.request_id_max_bytes);
  node.controller.limits.max_acls = static_cast<size_t>(config.max_acls);
  node.controller.limits.max_topics = static_cast<size_t>(config.max_topics);
  node.controller.limits.max_partitions = static_cast<size_t>(config.max_partitions);
  node.controller.requests.max_age_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(config.request_id_retention).count();
  node.controller.max_idle_interval = config.metadata_max_idle_interval;
  node.controller.leader_balance_interval = config.leader_balance_interval;
  node.controller.leader_balance_max_changes =
      static_cast<size_t>(config.leader_balance_max_changes);
  node.controller.unclean_election_interval = config.unclean_leader_election_interval;
  node.controller.default_command_timeout = config.request_timeout;
  node.controller.bootstrap_metadata_level = kMaxMetadataLevel;
  node.controller.accepts_upgrade_changes = config.accept_upgrade_changes;
  return node;
}

// What the storage has in memory is on disk, too, in its write-ahead logs: a small part of what is
// to be kept.
size_t MemtableBytes(const ServerConfig& config) {
  constexpr int64_t kPart = 8;
  constexpr int64_t kLeast = 1 << 20;
  const int64_t retained =
      config.log_retention_bytes == 0 ? kUsualRetentionBytes : config.log_retention_bytes;
  return std::min(RocksDbStorageOptions().memtable_bytes,
                  static_cast<size_t>(std::max(retained / kPart, kLeast)));
}

// Files that go meanwhile are passed over.
double BytesOfFiles(const std::string& directory) {
  double bytes = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end;
       it.increment(error)) {
    std::error_code gone;
    const auto size = it->file_size(gone);
    bytes += gone ? 0 : static_cast<double>(size);
  }
  return bytes;
}

publish::PublisherConfig MakePublisherConfig(const ServerConfig& config,
                                             const MetaProperties& properties) {
  publish::PublisherConfig publisher;
  publisher.cluster_id = properties.cluster_id;
  publisher.generation = properties.generation;
  publisher.node_id = properties.node_id;
  publisher.bookmark_interval = config.stream_bookmark_interval;
  publisher.stall_timeout = config.stream_stall_timeout;
  publisher.max_lag = config.stream_max_lag;
  publisher.tail_max_bytes = static_cast<size_t>(config.stream_tail_max_bytes);
  publisher.max_subscriptions = static_cast<size_t>(config.stream_max_subscriptions);
  publisher.max_filters = static_cast<size_t>(config.stream_max_filters);
  publisher.buffer_max_bytes = static_cast<size_t>(config.stream_buffer_max_bytes);
  return publisher;
}

}  // namespace

absl::StatusOr<MetaProperties> ReadIdentity(const ServerConfig& config) {
  KVORUM_ASSIGN_OR_RETURN(MetaProperties properties, ReadMetaProperties(config.data_dir));
  bool is_group_writable = false;
  KVORUM_RETURN_IF_ERROR(CheckDirectorySafety(config.data_dir, is_group_writable));
  if (is_group_writable) {
    LogWarning("storage", "{} is writable by its group", config.data_dir);
  }
  ExpectedIdentity expected;
  if (!config.cluster_id.empty()) {
    expected.cluster_id = config.cluster_id;
  }
  if (config.node_id.has_value()) {
    expected.node_id = NodeId(*config.node_id);
  }
  KVORUM_RETURN_IF_ERROR(CheckMetaProperties(properties, expected));
  KVORUM_RETURN_IF_ERROR(CheckNotExported(config.data_dir));
  if (properties.recovering_from.has_value()) {
    return RefusalError(RefusalCause::kUnfinishedRecovery,
                        fmt::format("`kvorumd recover apply` on {} was interrupted; run it again",
                                    config.data_dir));
  }
  if (properties.initial_voters.empty() && config.quorum_bootstrap_servers.empty()) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("{} was formatted without voters: name controllers of the quorum "
                                 "that it joins in quorum-bootstrap-servers",
                                 config.data_dir));
  }
  return properties;
}

void Daemon::Observers::OnRaftTrace(const raft::RaftTrace& trace) { log_.OnRaftTrace(trace); }

void Daemon::Observers::OnLeadership(const raft::LeadershipChange& change) {
  log_.OnLeadership(change);
  health_.OnLeadership(change);
}

void Daemon::Observers::OnActiveController(Epoch epoch, bool active) {
  log_.OnActiveController(epoch, active);
  health_.OnActiveController(epoch, active);
}

void Daemon::Observers::OnReadiness(bool is_ready) { health_.OnReadiness(is_ready); }

void Daemon::Observers::OnCredentialsExposed() {
  LogError("node", "{}", MessageOf(ExposedControllerError("this controller")));
  ExitNow(kExitUsage);  // a graceful shutdown would keep serving the data meanwhile
}

void Daemon::Observers::OnSnapshotDamaged(const SnapshotId& id, const absl::Status& status) {
  log_.OnSnapshotDamaged(id, status);
}

void Daemon::Observers::OnSnapshotGivenUp(const absl::Status& status) {
  log_.OnSnapshotGivenUp(status);
}

void Daemon::Observers::OnDiskLevel(const DiskSpaceMonitor& room) { log_.OnDiskLevel(room); }

void Daemon::Observers::OnPropagated(Duration elapsed) { log_.OnPropagated(elapsed); }

void Daemon::Observers::OnCommitted(Duration took) { log_.OnCommitted(took); }

void Daemon::Observers::OnFencing(BrokerId broker, std::string_view reason) {
  log_.OnFencing(broker, reason);
}

void Daemon::Observers::OnAudited(const std::string& line) { log_.OnAudited(line); }

Daemon::Daemon(ServerConfig config, MetaProperties properties, std::unique_ptr<ClaimStore> births,
               std::shared_ptr<ControllerHost> host)
    : config_(std::move(config)),
      properties_(std::move(properties)),
      client_endpoint_(ClientEndpoint(config_).ToString()),
      births_(std::move(births)),
      security_(host->security()),
      host_(std::move(host)),
      refusal_log_(metrics_),
      raft_observer_(properties_.node_id, metrics_),
      observers_(raft_observer_, health_, monitor_),
      runner_(static_cast<size_t>(config_.request_queue_max)),
      peer_loop_("kv-peers",
                 [this](absl::FunctionRef<void()> run) {
                   const EventLoop::Turn turn = runner_.ShareTurn();  // the messages share a sync
                   run();
                 }),
      peers_(peer_loop_, runner_, security_),
      overview_(runner_, properties_.node_id, security_, InventoryAccessOf(config_),
                [this] { return AskTraffic(etcd_.get(), properties_.node_id, {}); }) {}

Daemon::StartResult Daemon::Start(const ServerConfig& config, const MetaProperties& properties,
                                  std::shared_ptr<ControllerHost> host) {
  absl::StatusOr<std::unique_ptr<ClaimStore>> births =
      ClaimStore::Open(config.data_dir, properties);
  if (!births.ok()) {
    return {nullptr, births.status(), kExitBadDirectory};
  }
  std::unique_ptr<Daemon> daemon(
      new Daemon(WithFreePorts(config), properties, *std::move(births), std::move(host)));
  if (absl::Status status = daemon->OpenStorage(); !status.ok()) {
    const int exit_code = DirectoryExitCode(status, kExitStorageFailed);
    return {nullptr, std::move(status), exit_code};
  }
  if (absl::Status status = daemon->CheckRole(); !status.ok()) {
    return {nullptr, std::move(status), kExitBadDirectory};
  }
  if (absl::Status status =
          CheckSettingsFitData(config, properties, *daemon->storage_, daemon->recovered_);
      !status.ok()) {
    return {nullptr, std::move(status), kExitUsage};
  }
  daemon->StartNode();
  if (absl::Status status = daemon->Listen(); !status.ok()) {
    if (!daemon->Shutdown()) {
      LogError("rpc", "{}", status.ToString());
      ExitNow(kExitPortTaken);  // its threads still run: nothing may be destroyed under them
    }
    return {nullptr, std::move(status), kExitPortTaken};
  }
  daemon->is_started_ = true;
  return {std::move(daemon), absl::OkStatus(), kExitOk};
}

absl::Status Daemon::OpenStorage() {
  KVORUM_ASSIGN_OR_RETURN(
      storage_,
      RocksDbStorage::Open({.data_dir = config_.data_dir,
                            .cluster_id = properties_.cluster_id,
                            .replica = {properties_.node_id, properties_.directory_id},
                            .on_fatal =
                                [this](const absl::Status& status) {
                                  if (!is_started_.load()) {
                                    EndStart(status);
                                  }
                                  ExitOnStorageFailure(status);
                                },
                            .on_synced = [this](Duration took) { metrics_.ObserveSync(took); },
                            .memtable_bytes = MemtableBytes(config_)}));
  KVORUM_ASSIGN_OR_RETURN(recovered_, storage_->Recover());
  const Offset end = recovered_.batch_ends.empty() ? recovered_.log_start_offset
                                                   : recovered_.batch_ends.back().end_offset;
  LogInfo("storage", "node={} directory={} recovered log_start={} log_end={} epoch={}",
          properties_.node_id, properties_.directory_id, recovered_.log_start_offset, end,
          recovered_.quorum_state.epoch);
  if (recovered_.quarantine.has_value()) {
    LogError("storage", "node={} quarantined: {}", properties_.node_id,
             recovered_.quarantine->reason);
  }
  return absl::OkStatus();
}

absl::Status Daemon::CheckRole() const {
  if (recovered_.retirement.has_value()) {
    return absl::FailedPreconditionError(
        fmt::format("{}: {}", config_.data_dir, Explain(*recovered_.retirement)));
  }
  const ReplicaKey self{properties_.node_id, properties_.directory_id};
  if (!config_.observer || !VotersOf(properties_, recovered_).Contains(self)) {
    KVORUM_CHECK(births_->state() == ClaimState::kConfirmed,
                 "{} is in the quorum although its identity is not confirmed", self);
    return absl::OkStatus();
  }
  return RefusalError(RefusalCause::kVoterAsObserver,
                      fmt::format("{} belongs to a voter: node {} of cluster {} cannot run as an "
                                  "observer. Start it without "
                                  "`observer`, or take it out of the quorum with `kvorumctl quorum "
                                  "remove-voter` while it runs",
                                  config_.data_dir, properties_.node_id, properties_.cluster_id));
}

void Daemon::StartNode() {
  StartBackgroundFreeing();
  const uint64_t seed = RandomSeed();
  const AccessPolicy access = AccessPolicyOf(config_.security, refusal_log_);
  NodeConfig node = MakeNodeConfig(config_, properties_, client_endpoint_);
  node.controller.access = access;
  ReportPortCertificates(config_, *security_, node);
  node.controller.policy.check_own_configs =
      [&source = host_->source()](const ConfigsImage& before, const ConfigsImage& after) {
        return source.CheckOwnConfigs(before, after);
      };
  node.controller.broker_network = &broker_network_;
  node.raft.start = RandomSeed() | 1;  // 0 would say nothing
  LogInfo("node", "node={} cluster={} generation={:016x} seed={} start={:016x}",
          properties_.node_id, properties_.cluster_id, properties_.generation, seed,
          node.raft.start);
  publish::PublisherConfig publisher = MakePublisherConfig(config_, properties_);
  publisher.access = access;
  if (config_.kafka_listener.has_value()) {
    kafka_ = std::make_unique<kafka::KafkaListener>(MakeKafkaConfig(config_, properties_, access),
                                                    MakeKafkaOptions(config_, security_), runner_,
                                                    metrics_);
  }
  etcd_ = MakeEtcdListener(config_, properties_, security_, runner_, metrics_, refusal_log_);
  CommitListener* listener =
      etcd_ == nullptr ? nullptr : &etcd_->feed();  // the two exclude each other
  runner_.Start({.node = std::move(node),
                 .publisher = std::move(publisher),
                 .storage = *storage_,
                 .transport = peers_,
                 .observer = observers_,
                 .recovered = recovered_,
                 .seed = seed,
                 .listener = kafka_ == nullptr ? listener : &kafka_->feed(),
                 .flush_peers = [this] { peer_loop_.Flush(); }});
  rpc::StartHeartbeat("kv-peers", peer_loop_);
  // etcd's clients spread their calls over all members that accept connections.
  monitor_.Start([this] {
    if (etcd_ != nullptr) {
      etcd_->Stop();
    }
  });
}

std::optional<MemberFacts> Daemon::ReadFacts() {
  const auto answer = std::make_shared<std::promise<MemberFacts>>();
  std::future<MemberFacts> facts = answer->get_future();
  runner_.Inspect([this, answer](Now, const Node& node) {
    const auto& image = node.committed_image();
    answer->set_value({node.core().Describe(), is_ready(), image->provenance().end_offset,
                       ClientStateHash(*image),
                       image->kafka().IsHandedBack(properties_.generation) ? image : nullptr,
                       std::get<SharedImage<ConfigsImage>>(image->images()),
                       node.promotions().inherits_vote()});
  });
  return facts.wait_for(kInspectTimeout) == std::future_status::ready ? std::optional(facts.get())
                                                                      : std::nullopt;
}

void Daemon::SetInheritsVote(bool is_stored) {
  runner_.Tell(
      [is_stored](Node& node, Now) { node.promotions().set_has_stored_inheritance(is_stored); });
}

void Daemon::SetMayBeUnused(bool may_be_unused) {
  runner_.Tell([may_be_unused](Node& node, Now) { node.SetMayBeUnused(may_be_unused); });
}

absl::Status Daemon::Listen() {
  host_->SetMember(*this);
  births_->Join({.is_voter =
                     [this](const ReplicaKey& replica) {
                       const std::optional<MemberFacts> facts = ReadFacts();
                       return !facts.has_value() || MayBeVoter(facts->raft, replica);
                     },
                 .on_forgotten =
                     [this](const ReplicaKey& replica) {
                       runner_.Tell([replica](Node& node, Now now) {
                         node.NoteDisk(now, replica, raft::DiskState::kSuperseded);
                       });
                     }});
  server_ = std::make_unique<rpc::GrpcServer>(
      runner_, metrics_, health_, *host_, security_,
      SuperUserCheckOf(config_.security, refusal_log_),
      [this] { return Diagnose(config_, host_->Describe(), Scrape().body); },
      [this](const auto& request) { return AskTraffic(etcd_.get(), properties_.node_id, request); },
      [this](OverviewMaker::Done done) { overview_.AskOwn(std::move(done)); },
      config_.stream_stall_timeout, config_.request_forwarding, client_sockets_, peer_loop_);
  KVORUM_RETURN_IF_ERROR(
      server_->Start(ListenersOf(config_, [this](int fd) { kafka_->Adopt(fd); })));
  address_monitor_.Start();
  if (SharesKafkaPort(config_)) {
    kafka_->Start();
  } else if (kafka_ != nullptr) {
    KVORUM_RETURN_IF_ERROR(kafka_->Listen(config_.kafka_listener->ToString()));
  }
  if (kafka_ != nullptr) {
    sizes_ = std::make_unique<kafka::SizeCollector>(
        runner_, kafka::SizeSource{config_.kafka_client_listener, config_.kafka_client_config});
  }
  if (etcd_ != nullptr) {
    KVORUM_RETURN_IF_ERROR(etcd_->Listen(config_.etcd_listener->ToString()));
  }
  return config_.http_listener.has_value() ? ListenForHttp() : absl::OkStatus();
}

absl::Status Daemon::ListenForHttp() {
  HttpEndpoint::Pages pages = {
      {"/livez", [this](const auto&) { return monitor_.AnswerLiveness(); }},
      {"/readyz", [this](const auto&) { return monitor_.AnswerReadiness(); }},
      {"/voterz",
       [this](const auto&) {
         const std::optional<MemberFacts> facts = ReadFacts();
         const ReplicaKey self{properties_.node_id, properties_.directory_id};
         return facts.has_value() && facts->is_ready && facts->raft.committed_voters.Contains(self)
                    ? HttpEndpoint::Answer{.body = "ok\n"}
                    : HttpEndpoint::Answer{.status = 503,
                                           .body = "not a voter of a working quorum\n"};
       }},
      {"/stopz",
       [this](const auto&) {
         return AnswerStopCheck(overview_, properties_.directory_id.ToString());
       }},
      {"/metrics", [this](const auto&) { return Scrape(); }}};
  if (HasHttpPage(config_)) {
    AddPage([this] { return overview_.Get(); }, NamesOf(config_), pages);
    AddInventoryPages(runner_, overview_, config_, pages);
  }
  KVORUM_ASSIGN_OR_RETURN(http_,
                          HttpEndpoint::Start(config_.http_listener->ToString(), std::move(pages)));
  return absl::OkStatus();
}

HttpEndpoint::Answer Daemon::Scrape() {
  MetricSnapshot page;
  AddNode(runner_, page);
  metrics_.AddTo(page);
  monitor_.AddTo(page);
  const auto kafka = kafka_ == nullptr ? kafka::KafkaListener::Numbers() : kafka_->numbers();
  page.Add("kvorum_kafka_connections", static_cast<double>(kafka.connections));
  page.Add("kvorum_kafka_connection_errors_total", static_cast<double>(kafka.rejections));
  page.Add("kvorum_kafka_tls_handshake_failures_total",
           static_cast<double>(kafka.handshake_failures));
  page.Add("kvorum_kafka_early_fencings_total", static_cast<double>(kafka.early_fencings));
  page.Add("kvorum_kafka_loop_busy_seconds_total",
           std::chrono::duration<double>(kafka.busy_time).count());
  page.Add("kvorum_kafka_loop_delay_seconds", std::chrono::duration<double>(kafka.delay).count());
  AddEtcdMetrics(etcd_ == nullptr ? etcd::EtcdListener::Numbers() : etcd_->numbers(), page);
  page.Add("kvorum_log_bytes", BytesOfFiles(LogDirectory(config_.data_dir)));
  return AnswerScrape(*security_, host_->Describe(), std::move(page));
}

void Daemon::LogState() {
  runner_.Inspect([](Now now, const Node& node) {
    const raft::RaftDescription raft = node.core().Describe();
    LogInfo("node", "role={} epoch={} leader={} high_watermark={} log_end={} durable_end={}",
            raft::RoleName(raft.role), raft.epoch,
            raft.heard_leader_id.has_value() ? raft.heard_leader_id->value() : -1,
            raft.high_watermark.has_value() ? raft.high_watermark->value() : -1, raft.log_end,
            raft.durable_end_offset);
    for (const raft::ReplicaDescription& replica : raft.replicas) {
      const int64_t age_ms =
          replica.last_fetch.has_value()
              ? std::chrono::duration_cast<std::chrono::milliseconds>(now.now - *replica.last_fetch)
                    .count()
              : -1;
      LogInfo("node", "replica={} voter={} log_end={} last_fetch_age_ms={}", replica.key,
              replica.is_voter,
              replica.log_end_offset.has_value() ? replica.log_end_offset->value() : -1, age_ms);
    }
    LogInfo("node", "active_controller={} applied={}", node.active_controller().is_active(),
            node.committed_image()->provenance().end_offset);
  });
}

bool Daemon::Shutdown(const std::function<void()>& on_node_stopped) {
  monitor_.Stop();
  health_.BeginShutdown();
  if (etcd_ != nullptr) {
    etcd_->Stop();  // its last calls still need the node
  }
  const bool in_time = runner_.Shutdown(config_.shutdown_timeout + kShutdownSlack);
  if (!in_time) {
    return false;
  }
  const bool owes_answers = host_->ReviewRequests();
  if (on_node_stopped != nullptr) {
    on_node_stopped();
  }
  host_->RejectRequests();
  address_monitor_.Stop();
  sizes_.reset();
  overview_.Stop();
  http_.reset();
  if (kafka_ != nullptr) {
    kafka_->Stop();
  }
  server_->Shutdown(owes_answers ? kLastAnswerGrace : Duration::zero());
  server_.reset();
  peers_.Stop();
  runner_.Stop();
  storage_.reset();  // completions that come now are dropped
  return true;
}

}  // namespace kvorum
