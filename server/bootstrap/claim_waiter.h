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

// True for `run` on a directory that was formatted from a list of voters and may not vote yet, or
// never (server/identity). What is wrong with a directory is told by the start itself.
bool MustWaitForBirth(const ServerConfig& config, const MetaProperties& properties);

// A controller on such a directory: it answers the other voters and asks them which disks they
// have, until it is born. One whose disk has forgotten what its identity promised stays here. Owned
// by `run`, whose main thread calls it; its answers come on other threads.
class ClaimWaiter final : public rpc::WaitingHost {
 public:
  // `on_born` is called once or more, on any thread. REQUIRES: no port of `config` is 0.
  // Unavailable, naming the address, if one can't be listened on.
  static absl::StatusOr<std::unique_ptr<ClaimWaiter>> Start(const ServerConfig& config,
                                                            const MetaProperties& properties,
                                                            std::shared_ptr<rpc::Security> security,
                                                            std::function<void()> on_born);
  ~ClaimWaiter() override { Stop(); }

  bool is_born() const { return births_->state() == ClaimState::kConfirmed; }
  // It was told to join a cluster under another identity: the directory is no longer that of
  // `properties`.
  bool has_joined() const EXCLUDES_LOCK(join_mutex_);

  // Asks all others once more, if it is time; returns when to come again.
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
  void LosePatience(const std::set<ReplicaKey>& awaited, TimePoint now) EXCLUDES_LOCK(mutex_);
  void DrawNextIdentityOnce() EXCLUDES_LOCK(mutex_);
  void Log(ClaimState state, const std::set<ReplicaKey>& awaited);
  std::string Advice() const;

  const ServerConfig config_;
  const MetaProperties properties_;
  std::unique_ptr<DirectoryLock> directory_;
  const std::unique_ptr<ClaimStore> births_;
  const std::function<void()> on_born_;

  // Main thread.
  TimePoint waiting_since_;  // since one more voter was heard
  std::set<ReplicaKey> awaited_;
  std::string logged_;

  mutable Mutex join_mutex_;  // held while files of the directory are written
  std::optional<MetaProperties> joined_ GUARDED_BY(join_mutex_);

  mutable Mutex mutex_;
  std::set<ReplicaKey> mute_ GUARDED_BY(mutex_);      // they are there and can't tell
  std::set<ReplicaKey> refusals_ GUARDED_BY(mutex_);  // that were logged
  // Of a forgotten disk: who it will be when it is told to join, as one on an empty directory.
  std::optional<ReplicaKey> next_ GUARDED_BY(mutex_);

  WaitingListeners listeners_;
  rpc::ClaimClient client_;
};

}  // namespace kvorum
