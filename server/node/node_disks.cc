// The part of Node that measures free disk space, takes snapshots, and hands leadership over when
// the space runs low.
#include <algorithm>
#include <chrono>
#include <utility>

#include "server/node/node.h"
#include "storage/deleted_directory.h"

namespace kvorum {
namespace {

// The time between two attempts to transfer leadership to a voter with free space.
constexpr Duration kHandOverInterval = std::chrono::seconds(10);
// If all disks fill up at once, this delay lets the other voters report it before a transfer.
constexpr Duration kHandOverDelay = std::chrono::seconds(3);

}  // namespace

bool Node::is_read_only() const {
  return core_.is_leader() && !disk_space_.CheckGrowth(config_.raft.self, core_.voters()).ok();
}

controller::Room Node::MeasureRoom() const {
  return {.memory_capacity = peers_.SmallestMemory(core_.voters()),
          .spare_disk = disk_space_.SpareBytesOfMajority(config_.raft.self, core_.voters()),
          .disk_size = disk_space_.space().size_bytes};
}

void Node::NoteDisk(Now now, const ReplicaKey& replica, raft::DiskState disk) {
  peers_.NoteDisk(now.now, replica, disk);
}

void Node::MaybeMeasureDisk(Now now) {
  if (now.now < disk_space_.NextCheck() || serving_state_.is_draining()) {
    return;
  }
  disk_space_.BeginCheck(snapshots_.written_bytes());
  ports_.storage.MeasureSpace([this](absl::StatusOr<DiskSpace> space) {
    ports_.host.Post([this, space = std::move(space)](Now later) { OnDiskMeasured(later, space); });
  });
}

void Node::OnDiskMeasured(Now now, const absl::StatusOr<DiskSpace>& space) {
  if (!space.ok()) {
    disk_space_.OnUnknown(now.now);
    if (IsDirectoryDeleted(space.status())) {
      OnDirectoryDeleted(space.status());
    }
    return;
  }
  if (disk_space_.OnMeasured(now.now, *space, snapshots_.ExpectedBytes(*applier_.image()))) {
    next_hand_over_ = now.now + kHandOverDelay;
    ports_.observer.OnDiskLevel(disk_space_);
    const bool has_room = disk_space_.HasRoom(config_.raft.self, config_.raft.self);
    executor_.SetHasRoom(has_room);
    peers_.NoteOwnDisk(now.now, has_room);
    snapshots_.SetDiskLow(now, disk_space_.level() != DiskLevel::kAmple);
  }
  executor_.SetSpareDisk(disk_space_.spare_bytes());
  MaybeMakeSnapshot(now);
  MaybeLetOthersLead(now);
}

void Node::OnDirectoryDeleted(const absl::Status& status) {
  if (!serving_state_.is_directory_deleted()) {
    serving_state_.NoteDirectoryDeleted();
    ports_.observer.OnDirectoryDeleted(status);
  }
}

bool Node::IsLoading() const {
  const Offset stored_end =
      std::max(core_.log_start_offset(), std::min(recovered_end_, core_.log_end_offset()));
  return applier_.applied_end() < stored_end || is_apply_read_outstanding_ || is_apply_due_;
}

void Node::MaybeMakeSnapshot(Now now) {
  if (serving_state_.CheckServes().ok()) {
    // A snapshot would slow down the recovery, and be outdated when that ends.
    const bool is_caught_up =
        !IsLoading() && (core_.is_leader() || applier_.applied_end() >= catch_up_end_);
    snapshots_.MaybeMake(now, applier_.image(), applier_.chain_hash(), is_caught_up);
  }
}

void Node::MaybeLetOthersLead(Now now) {
  // Kafka brokers cannot follow a leader that has no Kafka listener.
  const bool lacks_kafka =
      applier_.image()->kafka().is_enabled() && !config_.kafka_endpoint.has_value();
  if ((disk_space_.level() < DiskLevel::kShort && !lacks_kafka) || !core_.is_leader() ||
      core_.is_transferring() || serving_state_.is_draining() || now.now < next_hand_over_) {
    return;
  }
  // A voter that is cut off can look caught up, so choose the one that fetched last.
  const raft::RaftDescription quorum = core_.Describe();
  const raft::ReplicaDescription* successor = nullptr;
  for (const raft::ReplicaDescription& replica : quorum.replicas) {
    if (!replica.is_voter || replica.key == config_.raft.self ||
        !disk_space_.HasRoom(config_.raft.self, replica.key) ||
        replica.log_end_offset != core_.log_end_offset() ||
        (disk_space_.level() < DiskLevel::kShort &&
         !peers_.EndpointsOf(replica.key.node_id).kafka.has_value())) {
      continue;
    }
    if (successor == nullptr || replica.last_fetch > successor->last_fetch) {
      successor = &replica;
    }
  }
  if (successor == nullptr) {
    return;
  }
  next_hand_over_ = now.now + kHandOverInterval;
  v1::TransferLeadershipRequest request;
  request.set_node_id(successor->key.node_id.value());
  const TimePoint deadline = now.now + config_.controller.default_command_timeout;
  auto event = quorum_changes_.Begin(request, deadline, [](const absl::StatusOr<QuorumReply>&) {});
  Step(now, *std::move(event));
}

}  // namespace kvorum
