#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/backup/backup.h"
#include "server/bootstrap/member_facts.h"
#include "server/config/server_config.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// A first state that an operator has sent with Initialize or Restore.
struct SuppliedState {
  v1::InitializeRequest request;
  std::vector<InitialVoter> voters;
  // Both are null for an empty cluster, and until the backup has arrived.
  const backup::Backup* backup = nullptr;
  std::shared_ptr<const MetadataImage> image = nullptr;
};

// A controller whose node runs. Thread-safe.
class Member {
 public:
  virtual ~Member() = default;

  // Returns true if it has caught up with a leader that has its majority.
  virtual bool is_ready() const = 0;
  // Returns the faults of this process, without waiting for any loop.
  virtual v1::ProcessHealth DescribeProcess() const = 0;
  // Returns nullopt if the node loop does not answer in time.
  virtual std::optional<MemberFacts> ReadFacts() = 0;
  // Tells the node whether MemberFacts::inherits_vote is stored.
  virtual void SetInheritsVote(bool is_stored) = 0;
  // Tells the node whether its cluster would give way to another one.
  virtual void SetMayBeUnused(bool may_be_unused) = 0;
  virtual absl::StatusOr<v1::BirthResponse> ConfirmPeer(const v1::BirthRequest& request) = 0;
};

// Decides which cluster a controller belongs to. README.md lists the implementations. The defaults
// suit a directory that belongs to its cluster permanently.
class FirstStateSource {
 public:
  struct Verdict {
    uint64_t generation = 0;
    bool is_stored = false;  // the directory has this first state already
  };
  // The delay of a source that has nothing to do until the main thread is woken.
  static constexpr Duration kIdle = std::chrono::hours(24);

  virtual ~FirstStateSource() = default;

  // --- Main thread ---

  // Returns true if the node must not run.
  virtual bool is_waiting() const { return false; }
  // Completes the settings before the listeners open.
  virtual absl::Status Prepare(ServerConfig& /*config*/) { return absl::OkStatus(); }
  // Returns the line that a waiting controller prints once it listens.
  virtual std::string Announcement() const = 0;
  // Advances the wait, and returns the delay until the next call. An error ends the process.
  virtual absl::StatusOr<Duration> Step() { return kIdle; }
  // Stores a first state durably, or only prepares for it if it has `only_surveys`. REQUIRES: Check
  // allows it, and no node runs.
  virtual absl::Status Accept(const SuppliedState& /*state*/) { return Refusal(); }

  // Follows a running node, and returns the delay until the next call.
  virtual Duration Observe(Member& /*member*/) { return kIdle; }
  // If the node stops and the process continues, these are called after the node's last reply, and
  // after its storage is closed.
  virtual void OnNodeStopped(Member& /*member*/) {}
  virtual absl::Status OnStorageClosed() { return absl::OkStatus(); }

  // --- Any thread ---

  // Returns true if the positions of Kafka brokers are recorded throughout the wait.
  virtual bool surveys_brokers() const { return false; }
  virtual v1::DescribeNodeResponse Describe() const = 0;
  // Returns why the controller waits, and what the operator can do.
  virtual absl::Status Refusal() const;
  // Fails unless `state` is stored already, or may become the first state.
  virtual absl::StatusOr<Verdict> Check(const SuppliedState& state) const = 0;
  // Implements CommandPolicy::check_own_configs.
  virtual absl::Status CheckOwnConfigs(const ConfigsImage& /*before*/,
                                       const ConfigsImage& /*after*/) {
    return absl::OkStatus();
  }
  // These answer the calls of ClusterService.
  virtual absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request);
  virtual absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest& /*request*/) {
    return Refusal();
  }
  virtual absl::StatusOr<v1::DescribeMoveResponse> DescribeMove(
      const v1::DescribeMoveRequest& request) const;
};

}  // namespace kvorum
