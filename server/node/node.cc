#include "server/node/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/controller/balance_driver.h"
#include "server/controller/tenant_duty.h"
#include "server/node/control_codec.h"
#include "server/node/node_appender.h"

namespace kvorum {
namespace {

raft::RaftConfig WithCallbacks(raft::RaftConfig config, const Node* node) {
  config.encode_control = EncodeControlBatch;
  config.encode_voters = EncodeVoterSet;
  config.decode_control = DecodeVoterSet;
  config.was_never_in_log = [node](OffsetAndEpoch position) {
    return IsOvertaken(node->committed_image()->kafka().known_history().epochs(), position);
  };
  return config;
}

v1::EtcdMemberRecord EtcdMemberOf(const NodeConfig& config) {
  v1::EtcdMemberRecord member;
  member.set_node_id(config.raft.self.node_id.value());
  member.set_url(config.etcd_url);
  if (config.etcd_port_offset.has_value()) {
    member.set_port_offset(*config.etcd_port_offset);
  }
  return member;
}

}  // namespace

class Node::Target : public EffectTarget {
 public:
  explicit Target(Node& node) : node_(node) {}

  void OnWriteDone(Now now, raft::WriteDone done) override {
    node_.Step(now, done);
    node_.recent_.Evict(node_.core_.durable_end_offset());
    node_.disk_space_.OnLogWritten(node_.executor_.durable_bytes());
    node_.MaybeMeasureDisk(now);
    node_.MaybeMakeSnapshot(now);
  }
  void OnInstalled(const SnapshotManifest& manifest) override { node_.snapshots_.Load(manifest); }
  void OnSnapshotDamaged(Now now, const SnapshotId& id, const absl::Status& status) override {
    node_.ports_.observer.OnSnapshotDamaged(id, status);
    node_.snapshots_.OnDamaged(id);
    node_.MaybeMakeSnapshot(now);
  }
  void OnCopyGivenUp(Now now, const SnapshotId& id, const absl::Status& status) override {
    node_.ports_.observer.OnSnapshotGivenUp(status);
    node_.held_answers_.OnCopyGivenUp(now.now);
    node_.Step(now, raft::SnapshotFrozen{id, /*is_good=*/false});
  }
  void OnDone(Now now, raft::Event event) override { node_.Step(now, std::move(event)); }
  void OnDirectoryDeleted(const absl::Status& status) override { node_.OnDirectoryDeleted(status); }
  void OnHighWatermark(Now now) override { node_.ApplyCommitted(now); }
  void OnReadConfirmed(Now now, const raft::ReadConfirmed& read) override {
    node_.read_offsets_.OnConfirmed(now, read);
  }
  void OnQuorumChangeDone(const raft::QuorumChangeDone& change) override {
    const ServingState& serving_state = node_.serving_state_;
    node_.quorum_changes_.Finish(change, serving_state.MakeHeader(),
                                 change.error == raft::ChangeError::kNotLeader
                                     ? serving_state.NotLeader()
                                     : absl::OkStatus());
  }
  void OnLeadership(Now now, const raft::LeadershipChange& change) override {
    node_.OnLeadership(now, change);
  }

 private:
  Node& node_;
};

class Node::SnapshotTarget : public SnapshotOwner {
 public:
  explicit SnapshotTarget(Node& node) : node_(node) {}

  void OnImageLoaded(Now now, std::shared_ptr<const MetadataImage> image,
                     uint64_t chain_hash) override {
    if (node_.executor_.failed()) {
      return;
    }
    node_.forwarder_.OnSnapshotLoaded();
    node_.applier_.ResetTo(std::move(image), chain_hash);
    node_.OnApplied(now);
    node_.is_apply_due_ = true;
    KVORUM_MUTANT(ApplyAhead, node_.ApplyCommitted(now));
  }
  void OnStorageError(const absl::Status& status) override { node_.executor_.Fail(status); }
  void OnGivenUp(const absl::Status& status) override {
    node_.ports_.observer.OnSnapshotGivenUp(status);
  }

 private:
  Node& node_;
};

Node::Node(NodeConfig config, Ports ports, const RecoveredState& recovered, Random random, Now now)
    : config_(std::move(config)),
      ports_(ports),
      core_(WithCallbacks(config_.raft, this), recovered, random.Fork(), now.now),
      recent_(config_.recent_batches_max_bytes),
      applier_(ports.feed, GenesisChainHash(config_.raft.cluster_id)),
      peers_(config_.raft.self, config_.client_endpoint, config_.kafka_endpoint),
      disk_space_(config_.disk_space),
      freshness_(config_.raft, core_, now.now),
      appender_(std::make_unique<Appender>(*this, core_)),
      controller_(config_.controller, config_.raft.generation, *appender_, random.Fork()),
      target_(std::make_unique<Target>(*this)),
      executor_({ports.storage, ports.transport, ports.host, ports.observer, recent_, *target_},
                config_.client_endpoint, config_.kafka_endpoint),
      snapshot_target_(std::make_unique<SnapshotTarget>(*this)),
      snapshots_(config_.snapshots,
                 {ports.storage, ports.host, core_, *snapshot_target_, step_raft_, disk_space_},
                 recovered),
      serving_state_(
          {config_.raft, core_, applier_, controller_, peers_, disk_space_, executor_, freshness_}),
      read_offsets_({config_.raft, config_.client_endpoint, core_, serving_state_, ports.transport,
                     ports.host, step_raft_}),
      reads_({core_, applier_, controller_, serving_state_, read_offsets_,
              config_.controller.access, ports.host},
             config_.pinned_pages, config_.raft.generation, config_.controller.budgets),
      committed_reads_({ports.storage, ports.host, core_, recent_, applier_, executor_}),
      digests_(ports.host, [this] { return applier_.image(); }),
      history_({ports.storage, ports.host, core_, recent_, applier_, serving_state_, executor_},
               config_.controller.budgets),
      requests_({config_.raft, core_, applier_, peers_, serving_state_, controller_, read_offsets_,
                 reads_, quorum_changes_, snapshots_, digests_, history_, ports.observer,
                 step_raft_, config_.controller.access, promotions_, log_end_image_},
                config_.controller.default_command_timeout),
      forwarder_({core_, applier_, serving_state_, controller_, read_offsets_, ports.transport,
                  ports.host, [this] { return accepts_commands(); }},
                 random.Next(), EtcdMemberOf(config_)),
      held_answers_(config_.raft.fetch_max_wait, config_.snapshots.retry_interval) {
  const absl::Status rules = CheckAccessRules();
  KVORUM_CHECK(rules.ok(), "{}", rules.ToString());
  controller_.SetPropagationObserver(
      [this](Duration elapsed) { ports_.observer.OnPropagated(elapsed); });
  controller_.SetFenceObserver([this](BrokerId broker, std::string_view reason) {
    ports_.observer.OnFencing(broker, reason);
  });
  controller_.SetServiceObserver(
      [this](const std::string& line) { ports_.observer.OnServiceEvent(line); });
  controller_.SetSlowWriteObserver(
      [this](const std::string& line) { ports_.observer.OnSlowWrite(line); });
  controller_.SetAuditObserver(
      [this](const std::string& line) { ports_.observer.OnAudited(line); },
      [this](const std::string& line) { ports_.observer.OnPolicyViolation(line); });
  controller_.balance().SetBackground(
      [this](std::function<void()> work, std::function<void(Now)> then) {
        ports_.host.RunInBackground(std::move(work), std::move(then));
      });
  peers_.set_standby(config_.standby);
  peers_.NoteProfile(config_.raft.self, promotions_.profile(), core_.voters());
  executor_.SetProfile(promotions_.profile(), promotions_.asks_to_vote());
  SetMemoryCapacity(config_.memory_capacity);
  SetMayBeUnused(promotions_.profile().has_value());
  executor_.SetExposed(config_.is_exposed);
  if (!core_.snapshots().empty()) {
    snapshots_.Load(core_.snapshots().back());
  }
}

Node::~Node() = default;

void Node::Step(Now now, raft::Event event) {
  if (!executor_.failed()) {
    core_.Step(now, std::move(event));
  }
}

// --- from the publish loop ---

void Node::HandleReadCommitted(Now, OffsetAndEpoch from, size_t max_bytes,
                               publish::CommittedLog::ReadDone done) {
  committed_reads_.Read(from, max_bytes, std::move(done));
}

void Node::HandleConfirmCommittedEnd(Now now, publish::CommittedLog::EndDone done) {
  read_offsets_.Find(
      now, [done = std::move(done)](Now, absl::StatusOr<Offset> end) { done(std::move(end)); });
}

// --- commits and roles ---

void Node::ApplyCommitted(Now now) {
  while (!is_apply_read_outstanding_ && !is_apply_paused_ && !snapshots_.is_loading() &&
         !executor_.failed()) {
    const Offset committed = core_.high_watermark().value_or(Offset(0));
    const Offset applied = applier_.applied_end();
    if (applied >= committed) {
      return;
    }
    auto cached = recent_.Read(applied, committed, config_.apply_max_bytes);
    if (cached.has_value()) {
      Apply(now, *cached);
      continue;
    }
    is_apply_read_outstanding_ = true;
    ports_.storage.Read({applied, committed, config_.apply_max_bytes},
                        [this](absl::StatusOr<std::vector<RecordBatch>> batches) {
                          ports_.host.Post([this, batches = std::move(batches)](Now later) {
                            OnCommittedRead(later, batches);
                          });
                        });
  }
}

void Node::OnCommittedRead(Now now, const absl::StatusOr<std::vector<RecordBatch>>& batches) {
  is_apply_read_outstanding_ = false;
  if (executor_.failed()) {
    return;
  }
  // If a snapshot was installed during the read, these batches are no longer part of the log.
  const bool is_next = batches.ok() && !batches->empty() && !snapshots_.is_loading() &&
                       batches->front().base_offset == applier_.applied_end();
  if (is_next) {
    Apply(now, *batches);
  } else if (!batches.ok() && !(absl::IsNotFound(batches.status()) &&
                                core_.log_start_offset() > applier_.applied_end())) {
    executor_.Fail(batches.status());
    return;
  }
  is_apply_due_ = true;
}

void Node::Apply(Now now, const std::vector<RecordBatch>& batches) {
  controller_.BeforeCommit();
  if (!applier_.Apply(batches, controller_.latest().get())) {
    is_apply_paused_ = true;
    ports_.host.Post([this](Now) {
      is_apply_paused_ = false;
      is_apply_due_ = true;
    });
  }
  int64_t bytes = 0;
  for (const RecordBatch& batch : batches) {
    const bool is_applied = batch.end_offset() <= applier_.applied_end();
    bytes += is_applied ? static_cast<int64_t>(batch.encoded_size()) : 0;
  }
  snapshots_.OnApplied(bytes);
  OnApplied(now);
  MaybeMakeSnapshot(now);
}

void Node::OnApplied(Now now) {
  // An older state does not count, because its credentials may have been revoked since.
  if (config_.is_exposed && catch_up_end_.has_value() && applier_.applied_end() >= *catch_up_end_ &&
      HasCredentials(applier_.image()->tenants())) {
    ports_.observer.OnCredentialsExposed();
  }
  serving_state_.OnApplied();
  controller_.OnCommitted(now, applier_.image());
  reads_.OnApplied(now);
  requests().OnApplied();
  log_end_image_.OnApplied();
  MaybeActivate(now);
}

void Node::OnLeadership(Now now, const raft::LeadershipChange& change) {
  won_.reset();
  if (change.is_leader) {
    won_ = change;
    MaybeActivate(now);
  } else if (controller_.is_active()) {
    KVORUM_MUTANT(R23, return ports_.observer.OnLeadership(change));
    controller_.Deactivate();
    ports_.observer.OnActiveController(controller_.epoch(), false);
  }
  ports_.observer.OnLeadership(change);
}

void Node::MaybeActivate(Now now) {
  // Activation requires the first record of this epoch, and so all earlier ones, to be applied. An
  // event in this turn may already have ended the leadership.
  if (!won_.has_value() || controller_.is_active() ||
      applier_.applied_end() <= won_->epoch_start_offset || !core_.is_leader() ||
      core_.epoch() != won_->epoch) {
    return;
  }
  // The controller appends nothing before activation, but Raft may have appended a voter set.
  KVORUM_CHECK(applier_.applied_end() <= core_.log_end_offset(),
               "applied {} of {} at the activation of epoch {}", applier_.applied_end(),
               core_.log_end_offset(), won_->epoch);
  controller_.Activate(now, won_->epoch, applier_.image());
  if (controller_.is_active()) {
    ports_.observer.OnActiveController(won_->epoch, true);
  }
}

// --- from time and the operator ---

void Node::HandleTimer(Now now) {
  if (executor_.failed()) {
    return;
  }
  // The removal comes first, so that the controller deletes the voter's Kafka entry in this turn.
  // With its entry, the voter would not return after a rollback of the files (raft rule M9).
  MaybeRemoveRetiredVoter(now);
  if (serving_state_.IsActiveController()) {
    controller_.HandleTimer(now);
  } else if (!core_.is_transferring() && serving_state_.MustRest()) {
    controller_.ExpireWaits(now);
  }
  reads_.Expire(now);
  while (auto answer = held_answers_.TakeDue(now.now)) {
    Step(now, *std::move(answer));
  }
  MaybeMeasureDisk(now);
  MaybeReadMemoryLimit(now);  // the disk's timer calls it often enough
  Step(now, raft::TimerFired{});
  MaybeMakeSnapshot(now);
}

TimePoint Node::NextDeadline() const {
  if (executor_.failed()) {
    return kNever;
  }
  // The controller is paused during a leadership transfer. The successor handles its timers.
  const TimePoint of_controller = core_.is_transferring()     ? kNever
                                  : serving_state_.MustRest() ? controller_.NextExpiry()
                                                              : controller_.NextDeadline();
  const TimePoint of_upkeep = serving_state_.is_draining()
                                  ? kNever
                                  : std::min(disk_space_.NextCheck(), snapshots_.NextDeadline());
  return std::min({core_.NextDeadline(), of_controller, of_upkeep, held_answers_.NextDeadline(),
                   reads_.NextDeadline(), freshness_.NextDeadline(), forwarder_.NextDeadline(),
                   is_raft_stopping_ ? kNever : drain_deadline_});
}

void Node::BeginShutdown(Now now) {
  if (!serving_state_.is_draining()) {
    serving_state_.BeginDraining();
    controller_.StopFencing();
    drain_deadline_ = now.now + config_.drain_timeout;
  }
}

void Node::MaybeFinishDraining(Now now) {
  if (!serving_state_.is_draining() || is_raft_stopping_ || executor_.failed() ||
      (controller_.pending_replies() > 0 && now.now < drain_deadline_)) {
    return;
  }
  is_raft_stopping_ = true;
  Step(now, raft::BeginShutdown{});
  reads_.Stop(now);
  requests_.renewals().Stop();
  forwarder_.Stop();
  snapshots_.FailWaiting(ServingState::ShuttingDown());
  digests_.FailWaiting(ServingState::ShuttingDown());
  log_end_image_.FailWaiting(ServingState::ShuttingDown());
}

bool Node::is_shut_down() const {
  // After a deletion, some requests wait for writes that never complete.
  return executor_.failed() || (is_raft_stopping_ && serving_state_.is_directory_deleted()) ||
         (is_raft_stopping_ && core_.is_shut_down() && !read_offsets_.is_confirming() &&
          quorum_changes_.empty() && history_.is_idle() && executor_.unanswered_requests() == 0);
}

bool Node::accepts_commands() const {
  const size_t pending = executor_.inflight_bytes() + appender_->bytes();
  return (pending < config_.max_inflight_append_bytes || serving_state_.is_directory_deleted()) &&
         (!core_.is_leader() || serving_state_.is_draining() ||
          disk_space_.MayAppend(static_cast<int64_t>(pending)));
}

void Node::PublishLeader() {
  publish::LeaderView view;
  view.leader_id = core_.heard_leader_id();
  view.epoch = core_.epoch();
  view.high_watermark = core_.high_watermark().value_or(Offset(0));
  if (view.leader_id.has_value()) {
    const PeerEndpoints& leader = peers_.EndpointsOf(*view.leader_id, view.epoch);
    view.leader_endpoint = leader.client;
    if (leader.kafka.has_value()) {
      view.leader_kafka_host = leader.kafka->host;
      view.leader_kafka_port = leader.kafka->port;
    }
  }
  if (view != published_leader_) {
    published_leader_ = view;
    ports_.feed.OnLeader(std::move(view));
  }
  const bool is_ready =
      serving_state_.has_caught_up() && core_.hears_leader() && !serving_state_.is_draining();
  if (is_ready) {
    MaybeAdoptMemoryLimit();
    promotions_.OnCaughtUp(core_.voters(), applier_.image()->kafka());
    executor_.SetProfile(promotions_.profile(), promotions_.asks_to_vote());
  }
  if (is_ready != is_ready_) {
    is_ready_ = is_ready;
    ports_.observer.OnReadiness(is_ready);
  }
}

void Node::EndTurn(Now now) {
  if (serving_state_.is_directory_deleted()) {
    BeginShutdown(now);
  }
  controller_.TraceTurn(now);
  // Executing effects can cause new ones, such as an activation or the answer to a read.
  while (!executor_.failed()) {
    forwarder_.Step(now);
    read_offsets_.OnEndOfTurn(now);
    MaybeFinishDraining(now);
    std::optional<raft::Effects> effects = core_.TakeEffects();
    appender_->OnTakenOver();
    executor_.SetIsLoading(IsLoading());
    if (!effects.has_value() && !is_apply_due_) {
      break;
    }
    if (effects.has_value()) {
      log_meter_.OnEffects(now.now, *effects, core_.is_leader() ? core_.epoch() : Epoch(0));
      executor_.Run(now, *std::move(effects));
    }
    // Applying must wait until here, because batches that Raft appended and committed in this turn
    // have only now reached the storage queue and `recent_`.
    if (std::exchange(is_apply_due_, false)) {
      ApplyCommitted(now);
    }
  }
  forwarder_.OnTurnEnded();
  if (!executor_.failed()) {
    peers_.NoteLoading(config_.raft.self, IsLoading());
    promotions_.ExpireSuccessor(now.now, core_);
    PublishLeader();
    if (const auto freshness = freshness_.Update(now.now, applier_.applied_end())) {
      ports_.feed.OnFreshness(*freshness);
    }
  }
}

tenants::Accounts Node::TakeTenantAccounts() { return controller_.tenants().TakeAccounts(); }

void Node::SetTenantCaExpiries(std::map<std::string, int64_t> expiries_ms) {
  controller_.tenants().SetCaExpiries(std::move(expiries_ms));
}

}  // namespace kvorum
