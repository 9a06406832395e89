#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/controller_client.h"
#include "client/grant.h"
#include "client/isr_keeper.h"
#include "client/metadata_cache.h"

namespace kvorum::client {

class LeaseKeeper;
class NodeRuntime;

struct NodeOptions {
  int32_t id = -1;      // the broker id
  std::string address;  // host:port, which routers return
  std::string rack;
  // They need not exist yet. If it is empty, a ReplicatedNode serves all replicated topics.
  std::set<std::string> topics;
  // These two alternate for each partition, and run on one thread. If `on_gained` returns false, a
  // Node declines the partition, and a ReplicatedNode fails.
  std::function<bool(const Grant&)> on_gained;
  std::function<void(const Grant&)> on_lost;
  // Runs on the stream's thread after each commit, which is acknowledged when it returns.
  std::function<void()> on_metadata;
};

// The part that both kinds of node share. See docs/development/partitioned-services.md. The client
// must outlive the node. Thread-safe, except for Start and Stop, which no callback may call.
class BasicNode {
 public:
  BasicNode(const BasicNode&) = delete;
  BasicNode& operator=(const BasicNode&) = delete;

  // Registers in the background. Fails only if the options are invalid.
  std::optional<CallError> Start();

  // Returns the grant from the return of `on_gained` until the partition is lost. It reads the
  // clock, so the result is correct immediately after a pause of the process.
  std::optional<Grant> GrantOf(const std::string& topic, int32_t partition) const;
  bool Owns(const std::string& topic, int32_t partition) const {
    return GrantOf(topic, partition).has_value();
  }

  const MetadataCache& cache() const;
  int64_t epoch() const;  // the broker epoch, or -1
  // Returns false if the last heartbeat failed, or no stream is open.
  bool is_connected() const;
  // Returns why the node cannot continue, or an empty string. The application must then stop it.
  std::string error() const;

 protected:
  explicit BasicNode(std::unique_ptr<NodeRuntime> runtime);
  ~BasicNode();
  NodeRuntime& runtime() { return *runtime_; }

 private:
  const std::unique_ptr<NodeRuntime> runtime_;
};

// Serves exclusive topics. No other node owns a partition while this one does.
class Node final : public BasicNode {
 public:
  // After a crash, the partitions have no owner until `lease` has passed.
  Node(ControllerClient& client, const NodeOptions& options,
       std::chrono::milliseconds lease = std::chrono::seconds(9));
  ~Node();  // stops

  // Hands the partitions over, and returns after the last `on_lost`.
  void Stop();

 private:
  const std::unique_ptr<LeaseKeeper> lease_;
};

// The facts about a ReplicatedNode's data that only the application knows.
struct ReplicaStorage {
  // The epoch() of the last process, if that stopped with all its data on disk.
  int64_t previous_epoch = -1;
  // Returns the end of each replica's log, by which leaders are chosen after a restore.
  std::function<std::vector<v1::PartitionLogEnd>()> log_ends;
};

// Serves replicated topics. It owns the partitions that it leads according to its copy of the
// metadata, so it must replicate each write to IsrKeeper::RequiredReplicas.
class ReplicatedNode final : public BasicNode {
 public:
  ReplicatedNode(ControllerClient& client, const NodeOptions& options,
                 const ReplicaStorage& storage = {});
  ~ReplicatedNode();  // stops

  IsrKeeper& isr() { return isr_; }
  // Hands the leaderships over, and returns after the last `on_lost`.
  void Stop();

 private:
  void OnChanges(const MetadataChanges& changes);

  IsrKeeper isr_;
};

}  // namespace kvorum::client
