#pragma once

#include <functional>
#include <map>
#include <string>

#include "server/base/time.h"
#include "server/metadata/metadata_level.h"
#include "server/node/ports.h"
#include "server/node/recent_batches.h"
#include "server/raft/effects.h"
#include "storage/storage.h"

namespace kvorum {

// What the executor leaves to the node: everything that concerns the metadata.
class EffectTarget {
 public:
  virtual ~EffectTarget() = default;
  virtual void OnWriteDone(Now now, raft::WriteDone done) = 0;
  virtual void OnHighWatermark(Now now) = 0;
  virtual void OnReadConfirmed(Now now, const raft::ReadConfirmed& read) = 0;
  virtual void OnQuorumChangeDone(const raft::QuorumChangeDone& change) = 0;
  virtual void OnLeadership(Now now, const raft::LeadershipChange& change) = 0;
  // Raft replaced the log by this snapshot, which is frozen.
  virtual void OnInstalled(const SnapshotManifest& manifest) = 0;
  // A chunk that a replica asked for can't be read any more: nobody is sent this snapshot again.
  virtual void OnSnapshotDamaged(Now now, const SnapshotId& id, const absl::Status& status) = 0;
  // What the leader sent of a snapshot could not be written, and nothing is left of it.
  virtual void OnCopyGivenUp(Now now, const SnapshotId& id, const absl::Status& status) = 0;
  // Something of raft's own was carried out.
  virtual void OnDone(Now now, raft::Event event) = 0;
  // The storage has reported that the data directory is deleted. It can do so repeatedly.
  virtual void OnDirectoryDeleted(const absl::Status& /*status*/) {}
};

// The one place where the order of effects is decided. Owned by Node; loop thread only.
class EffectExecutor {
 public:
  using ReplyDone = std::function<void(raft::RaftResponse)>;

  struct Ports {
    Storage& storage;
    PeerTransport& transport;
    NodeHost& host;
    NodeObserver& observer;
    RecentBatches& recent;
    EffectTarget& target;
  };

  // The endpoints are stamped on everything that goes to peers.
  EffectExecutor(Ports ports, std::string client_endpoint,
                 std::optional<raft::PeerAddress> kafka_endpoint = std::nullopt)
      : ports_(ports),
        client_endpoint_(std::move(client_endpoint)),
        kafka_endpoint_(std::move(kafka_endpoint)) {}

  // Remembers who waits for the answer of an inbound request.
  raft::RequestToken AddRequest(ReplyDone done);

  void Run(Now now, raft::Effects effects);

  // Said with every fetch: this node's disk has room for more.
  void SetHasRoom(bool has_room) { has_room_ = has_room; }
  void SetSpareDisk(std::optional<int64_t> bytes) { spare_disk_ = bytes; }
  void SetMemoryCapacity(int64_t bytes) { memory_capacity_ = bytes; }
  void SetIsLoading(bool is_loading) { is_loading_ = is_loading; }
  void SetMayBeUnused(bool may_be_unused) { may_be_unused_ = may_be_unused; }
  void SetExposed(bool is_exposed) { is_exposed_ = is_exposed; }
  void SetProfile(const std::optional<KafkaProfile>& profile, bool asks_to_vote) {
    profile_ = profile;
    asks_to_vote_ = asks_to_vote;
  }

  // Bytes of batches submitted and not yet durable.
  size_t inflight_bytes() const { return inflight_bytes_; }
  // Returns the bytes of all batches that this process has made durable.
  int64_t durable_bytes() const { return durable_bytes_; }

  // Of peers; answers that still need the log are among them.
  size_t unanswered_requests() const { return waiting_.size(); }

  // After a storage failure, or once this replica is retired, nothing is sent, written or answered
  // any more.
  bool failed() const { return failed_; }
  // A deleted directory does not count as a failure, but the operation never completes.
  void Fail(const absl::Status& status);

 private:
  void SubmitWrite(StorageWrite write);
  void Reply(raft::SendReply reply);
  void FillFromStorage(raft::SendReply reply);
  void FillFromSnapshot(raft::SendReply reply);
  void StoreChunk(raft::StoreSnapshotChunk chunk);
  void FreezeSnapshot(const SnapshotManifest& manifest);
  void DeleteSnapshot(const SnapshotId& id);
  void Finish(raft::RequestToken token, raft::RaftResponse response);

  Ports ports_;
  // Says who this node is to peers: where its clients go, and what it can work with.
  template <typename Header>
  void Introduce(Header& header) const {
    header.client_endpoint = client_endpoint_;
    header.kafka_endpoint = kafka_endpoint_;
    header.min_metadata_level = kMinMetadataLevel;
    header.max_metadata_level = kMaxMetadataLevel;
  }

  std::string client_endpoint_;
  std::optional<raft::PeerAddress> kafka_endpoint_;
  raft::RequestToken last_token_{0};
  std::map<raft::RequestToken, ReplyDone> waiting_;
  size_t inflight_bytes_ = 0;
  int64_t durable_bytes_ = 0;
  std::optional<KafkaProfile> profile_;
  bool asks_to_vote_ = false;
  bool may_be_unused_ = false;
  bool is_exposed_ = false;
  bool has_room_ = true;
  std::optional<int64_t> spare_disk_;
  int64_t memory_capacity_ = 0;
  bool is_loading_ = false;
  bool failed_ = false;
};

}  // namespace kvorum
