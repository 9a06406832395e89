#pragma once

#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include "client/cpp/src/membership.h"
#include "client/cpp/src/ownership.h"
#include "client/cpp/src/witness_link.h"

namespace kvorum::client {

// The registration, the metadata copy and the grants of one node. Its thread shuts them down after
// Stop or a failure. Owned by BasicNode.
class NodeRuntime {
 public:
  // What differs between the kinds of node.
  struct Kind {
    BrokerSessionOptions session;  // without the identity, which is taken from NodeOptions
    std::optional<std::chrono::milliseconds> lease;
    MetadataCache::ChangeListener on_changes;
    Ownership::OnProgress on_progress;
    std::function<void()> on_start = [] {};
    std::function<void()> hand_over = [] {};  // runs before the registration ends
  };

  NodeRuntime(ControllerClient& client, NodeOptions options, Kind kind);

  std::optional<CallError> Start();
  void Stop();
  // Starts the shutdown and returns at once. `error` is empty unless the node has failed.
  void BeginStop(const std::string& error);

  const NodeOptions& options() const { return options_; }
  Ownership& ownership() { return ownership_; }
  Membership& membership() { return *membership_; }
  WitnessLink& witness() { return witness_; }
  const MetadataCache& cache() const { return cache_; }
  std::string error() const;
  // Returns true if `changes` can affect the partitions of this node.
  bool IsAffectedBy(const MetadataChanges& changes) const;

 private:
  void Supervise();

  const NodeOptions options_;
  const Kind kind_;
  WitnessLink witness_;
  Ownership ownership_;
  MetadataCache cache_;
  std::unique_ptr<Membership> membership_;
  std::thread supervisor_;

  mutable std::mutex mutex_;  // guards all below
  std::condition_variable stopping_;
  bool is_stopping_ = false;
  std::string error_;
};

}  // namespace kvorum::client
