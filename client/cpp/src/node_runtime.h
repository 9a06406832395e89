#pragma once

#include <mutex>
#include <string>

#include "client/acknowledging_listener.h"
#include "client/cpp/src/ownership.h"
#include "client/metadata_watcher.h"

namespace kvorum::client {

// The broker session, the metadata copy and the grants of one node. Owned by BasicNode.
class NodeRuntime {
 public:
  // `session` lacks the node's identity, which is taken from `options`.
  NodeRuntime(ControllerClient& client, NodeOptions options, BrokerSessionOptions session,
              MetadataCache::ChangeListener on_changes, Ownership::OnFinished on_finished);

  std::optional<CallError> Start();
  void Stop();
  void Fail(const std::string& error);

  const NodeOptions& options() const { return options_; }
  Ownership& ownership() { return ownership_; }
  const MetadataCache& cache() const { return cache_; }
  int64_t epoch() const { return session_.epoch(); }
  bool is_connected() const {
    return session_.status().last_error.empty() && watcher_.status().live;
  }
  std::string error() const;
  // Returns true if `changes` can affect the partitions of this node.
  bool IsAffectedBy(const MetadataChanges& changes) const;

 private:
  void OnRegistered(int64_t epoch);

  const NodeOptions options_;
  mutable std::mutex mutex_;
  std::string error_;  // guarded by mutex_
  Ownership ownership_;
  MetadataCache cache_;
  BrokerSession session_;
  AcknowledgingListener listener_;
  MetadataWatcher watcher_;
};

}  // namespace kvorum::client
