#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "client/controller_client.h"
#include "client/grant.h"
#include "client/isr_keeper.h"
#include "client/metadata_cache.h"

namespace kvorum::client {

class LeaseKeeper;
class NodeRuntime;

struct NodeOptions {
  // The broker id. A Node without one is ephemeral, and its registration ends with its lease.
  int32_t id = -1;
  std::string address;  // host:port, which routers return
  std::string rack;
  // They need not exist yet. If it is empty, a ReplicatedNode serves all replicated topics.
  std::set<std::string> topics;
  // These two alternate for each partition, and run on the node's threads. If `on_gained` returns
  // false, a Node declines the partition, and a ReplicatedNode fails.
  std::function<bool(const Grant&)> on_gained;
  std::function<void(const Grant&)> on_lost;
  // Runs on the stream's thread after each commit, which is acknowledged when it returns.
  std::function<void()> on_metadata;
  int concurrency = 1;  // the number of partitions whose callbacks can run at once; at most 1,024

  // The remaining options are for a Node.
  std::string name = {};  // identifies it to operators; empty: the host's name
  // Precedes each `on_gained`, if possible while the previous owner still serves, or when the node
  // becomes the partition's standby. If it returns false, the node declines the partition.
  std::function<bool(const Shard&)> on_prepare = nullptr;
  // Takes a prepared partition for which no `on_gained` follows.
  std::function<void(const Shard&)> on_cancelled = nullptr;
  // A move is declined if its `on_prepare` has not returned after this time.
  std::chrono::milliseconds prepare_timeout = std::chrono::minutes(5);
  // How long a stopping node waits for its successors to get ready.
  std::chrono::milliseconds stop_timeout = std::chrono::seconds(15);
  // Receives a line if renewals or the stream keep failing, also for a ReplicatedNode. It is called
  // from several threads, and may be null.
  std::function<void(const std::string&)> on_warning = WarnOnStderr;
  // The node's size relative to the other nodes of its topics, from 0.001 to 1,000,000. It is never
  // a limit. If it is 0, the node counts as the mean of the others.
  double capacity = 0;
  // The socket of a `kvorumctl node witness` on this machine, which ends the lease as soon as the
  // process exits. If it is empty, there is no witness.
  std::string witness = {};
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

  // Returns a token that is stopped as soon as the grant ends, even if its `on_lost` has to wait. A
  // std::stop_callback on it must not block.
  std::stop_token LossOf(const Grant& grant) const;

  // The copy of an ephemeral node has only its own partitions.
  const MetadataCache& cache() const;
  int64_t epoch() const;  // the broker epoch, or -1
  // Returns false if the last heartbeat failed, or no stream is open.
  bool is_connected() const;
  // Returns why the node cannot continue, or an empty string. Such a node stops itself.
  std::string error() const;

 protected:
  explicit BasicNode(std::unique_ptr<NodeRuntime> runtime);
  ~BasicNode();
  NodeRuntime& runtime() const { return *runtime_; }

 private:
  const std::unique_ptr<NodeRuntime> runtime_;
};

// Serves exclusive topics. No other node owns a partition while this one does.
class Node final : public BasicNode {
 public:
  // After a crash, the partitions have no owner until `lease` has passed, or a witness reports it.
  Node(ControllerClient& client, const NodeOptions& options,
       std::chrono::milliseconds lease = std::chrono::seconds(9));
  ~Node();  // stops

  // Returns the grant of the key's partition, if this node owns it. Unlike a router, it is never
  // outdated.
  std::optional<Grant> GrantFor(const std::string& topic, std::string_view key) const;
  // Counts work for the grant's partition, where one unit is about one request. It does nothing if
  // the grant has ended, or if `amount` is negative or not finite.
  void AddLoad(const Grant& grant, double amount = 1);
  // Returns true if the node holds its lease, unless it serves nothing and its last attempt has
  // failed.
  bool is_ready() const;
  // Returns true if the node has opened a partition, or there is none to try. Use it for a
  // readiness probe.
  bool is_proven() const;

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
