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
#include "server/bootstrap/formatted_directory.h"
#include "server/config/server_config.h"
#include "server/rpc/cluster/claim_client.h"
#include "storage/datadir/directory_lock.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// Returns true if the directory was formatted from a voter list and its identity is pending or
// superseded (server/identity). Errors in the directory are left for the normal start to report.
bool NeedsConfirmation(const ServerConfig& config, const MetaProperties& properties);

// A directory that was formatted from a voter list. It waits until the other voters have confirmed
// its identity. A superseded directory waits until Join gives it another one.
class UnconfirmedDirectory final : public FormattedDirectory {
 public:
  // Locks the directory. `wake` is called at least once after the confirmation, on any thread.
  static absl::StatusOr<std::unique_ptr<UnconfirmedDirectory>> Open(
      const ServerConfig& config, const MetaProperties& properties,
      std::shared_ptr<rpc::Security> security, std::function<void()> wake);
  ~UnconfirmedDirectory() override;

  bool is_waiting() const override EXCLUDES_LOCK(join_mutex_);
  absl::StatusOr<Duration> Step() override EXCLUDES_LOCK(mutex_);

  v1::DescribeNodeResponse Describe() const override;
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) override
      EXCLUDES_LOCK(join_mutex_);
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest& request) override;
  absl::Status Refusal() const override;

 private:
  struct Parts {
    std::unique_ptr<DirectoryLock> directory;
    std::unique_ptr<ClaimStore> confirmations;
    std::shared_ptr<rpc::Security> security;
    std::function<void()> wake;
  };
  UnconfirmedDirectory(const ServerConfig& config, const MetaProperties& properties, Parts parts);

  bool is_confirmed() const { return confirmations_->state() == ClaimState::kConfirmed; }
  void OnAnswer(const ReplicaKey& from, const absl::StatusOr<v1::BirthResponse>& answer)
      EXCLUDES_LOCK(mutex_);
  void TimeOutPeers(const std::set<ReplicaKey>& awaited, TimePoint now) EXCLUDES_LOCK(mutex_);
  void DrawNextIdentityOnce() EXCLUDES_LOCK(mutex_);
  void Log(ClaimState state, const std::set<ReplicaKey>& awaited);
  std::string Advice() const;

  std::unique_ptr<DirectoryLock> directory_;
  const std::unique_ptr<ClaimStore> confirmations_;
  const std::function<void()> wake_;

  // Main thread.
  TimePoint waiting_since_;  // when the set of awaited voters last changed
  std::set<ReplicaKey> awaited_;
  std::string logged_;

  mutable Mutex join_mutex_;  // held while files of the directory are written
  std::optional<MetaProperties> joined_ GUARDED_BY(join_mutex_);

  mutable Mutex mutex_;
  std::set<ReplicaKey> refusals_ GUARDED_BY(mutex_);  // voters whose refusal was logged
  // The identity that a superseded directory takes when it receives Join.
  std::optional<ReplicaKey> next_ GUARDED_BY(mutex_);

  rpc::ClaimClient client_;
};

}  // namespace kvorum
