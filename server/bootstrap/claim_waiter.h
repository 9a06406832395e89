#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/bootstrap/claim_store.h"
#include "server/bootstrap/waiting_listeners.h"
#include "server/config/server_config.h"
#include "server/rpc/cluster/claim_client.h"
#include "storage/datadir/directory_lock.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// Returns true if the directory was formatted from a voter list and its identity is pending or
// superseded (server/identity). Errors in the directory are left for the normal start to report.
bool MustWaitForBirth(const ServerConfig& config, const MetaProperties& properties);

// Runs a controller whose identity is not confirmed. It exchanges claims with the other voters
// until they confirm it. A controller with a superseded directory stays in this state. Owned by
// `run` and called on its main thread; RPCs arrive on other threads.
class ClaimWaiter final : public rpc::WaitingHost {
 public:
  // Starts the listeners. `on_born` is called at least once after confirmation, on any thread.
  // Returns Unavailable, naming the address, if a listener cannot be opened. REQUIRES: no port of
  // `config` is 0.
  static absl::StatusOr<std::unique_ptr<ClaimWaiter>> Start(const ServerConfig& config,
                                                            const MetaProperties& properties,
                                                            std::shared_ptr<rpc::Security> security,
                                                            std::function<void()> on_born);
  ~ClaimWaiter() override { Stop(); }

  bool is_born() const { return births_->state() == ClaimState::kConfirmed; }
  // Returns true if Join gave the directory a new identity, so `properties` is out of date.
  bool has_joined() const EXCLUDES_LOCK(join_mutex_);

  // Sends the claim to the other voters again if it is due. Returns the delay until the next call.
  Duration AskAgain() EXCLUDES_LOCK(mutex_);

  // Frees the listeners and the directory. Idempotent.
  void Stop();

  v1::DescribeNodeResponse Describe() const override;
  absl::Status CheckInitialize(const v1::InitializeRequest& request) const override;
  absl::StatusOr<v1::InitializeResponse> Initialize(const v1::InitializeRequest& request) override;
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) override
      EXCLUDES_LOCK(join_mutex_);
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest& request) override;
  absl::Status Refusal() const override;

 private:
  struct Parts {
    std::unique_ptr<DirectoryLock> directory;
    std::unique_ptr<ClaimStore> births;
    std::shared_ptr<rpc::Security> security;
    std::function<void()> on_born;
  };
  ClaimWaiter(const ServerConfig& config, const MetaProperties& properties, Parts parts);

  void OnAnswer(const ReplicaKey& from, const absl::StatusOr<v1::BirthResponse>& answer)
      EXCLUDES_LOCK(mutex_);
  void TimeOutPeers(const std::set<ReplicaKey>& awaited, TimePoint now) EXCLUDES_LOCK(mutex_);
  void DrawNextIdentityOnce() EXCLUDES_LOCK(mutex_);
  void Log(ClaimState state, const std::set<ReplicaKey>& awaited);
  std::string Advice() const;

  const ServerConfig config_;
  const MetaProperties properties_;
  std::unique_ptr<DirectoryLock> directory_;
  const std::unique_ptr<ClaimStore> births_;
  const std::function<void()> on_born_;

  // Main thread.
  TimePoint waiting_since_;  // when the set of awaited voters last changed
  std::set<ReplicaKey> awaited_;
  std::string logged_;

  mutable Mutex join_mutex_;  // held while files of the directory are written
  std::optional<MetaProperties> joined_ GUARDED_BY(join_mutex_);

  mutable Mutex mutex_;
  std::set<ReplicaKey> mute_ GUARDED_BY(mutex_);      // reachable voters that cannot answer claims
  std::set<ReplicaKey> refusals_ GUARDED_BY(mutex_);  // voters whose refusal was logged
  // The identity that a superseded directory takes when it receives Join.
  std::optional<ReplicaKey> next_ GUARDED_BY(mutex_);

  WaitingListeners listeners_;
  rpc::ClaimClient client_;
};

}  // namespace kvorum
