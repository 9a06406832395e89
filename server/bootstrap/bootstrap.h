#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/mutex.h"
#include "server/bootstrap/broker_survey.h"
#include "server/bootstrap/claim_store.h"
#include "server/bootstrap/initialize_request.h"
#include "server/bootstrap/join.h"
#include "server/bootstrap/self_description.h"
#include "server/bootstrap/waiting_listeners.h"
#include "server/config/listeners.h"
#include "server/config/server_config.h"
#include "server/rpc/cluster/cluster_service.h"
#include "server/rpc/waiting_server.h"
#include "storage/datadir/meta_properties.h"
#include "storage/datadir/waiting_identity.h"

namespace kvorum {

// The birth of a cluster: a controller on an empty directory waits until ClusterService/Initialize
// tells it who the voters are, or ClusterService/Join which cluster it follows. Never on its own
// account: a voter that came back on an empty disk and formatted itself would have forgotten its
// votes.

// True for `run` with a node id on a directory that was never formatted.
bool MustWaitForCluster(const ServerConfig& config);

// A controller that waits. Owned by `run`; its calls come on gRPC's threads.
class Bootstrap final : public rpc::WaitingHost {
 public:
  // `on_initialized` is called once, on a gRPC thread, while the call that did it is answered.
  // REQUIRES: config.node_id is set, and no port is 0.
  static absl::StatusOr<std::unique_ptr<Bootstrap>> Start(const ServerConfig& config,
                                                          std::shared_ptr<rpc::Security> security,
                                                          std::function<void()> on_initialized);

  // "node=1 directory=8925… clients=c1:7400 controllers=c1:7401"
  std::string Text() const;
  bool is_initialized() const EXCLUDES_LOCK(mutex_);

  // Frees the listeners, once the answer to who initialized it has left.
  void Stop();

  v1::DescribeNodeResponse Describe() const override;
  absl::Status CheckInitialize(const v1::InitializeRequest& request) const override
      EXCLUDES_LOCK(mutex_);
  absl::StatusOr<v1::InitializeResponse> Initialize(const v1::InitializeRequest& request) override
      EXCLUDES_LOCK(mutex_);
  absl::StatusOr<v1::InitializeResponse> Restore(const v1::InitializeRequest& request,
                                                 const backup::Backup& backup) override
      EXCLUDES_LOCK(mutex_);
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) override
      EXCLUDES_LOCK(mutex_);
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest&) override { return Refusal(); }
  absl::Status Refusal() const override;

 private:
  Bootstrap(const ServerConfig& config, std::shared_ptr<rpc::Security> security,
            std::unique_ptr<WaitingIdentity> identity, std::function<void()> on_initialized);

  // What Initialize and CheckInitialize have in common. OK with a value: it is done already.
  absl::StatusOr<std::optional<v1::InitializeResponse>> Check(
      const v1::InitializeRequest& request, const std::vector<InitialVoter>& voters) const
      REQUIRES_LOCK(mutex_);
  absl::Status CheckClusterName(const std::string& cluster_id) const;
  // Initialize and Restore. `image` is as in InstallFirstState.
  absl::StatusOr<v1::InitializeResponse> BecomeVoter(
      const v1::InitializeRequest& request, const std::shared_ptr<const MetadataImage>& image)
      EXCLUDES_LOCK(mutex_);
  // The directory is formatted, as `properties` says.
  void OnFormatted(const MetaProperties& properties) REQUIRES_LOCK(mutex_);
  absl::Status CheckSelf(const std::vector<InitialVoter>& voters) const;

  const ServerConfig config_;
  const std::unique_ptr<WaitingIdentity> identity_;
  const std::function<void()> on_initialized_;
  mutable Mutex mutex_;  // held while the directory is formatted: one at a time
  std::optional<MetaProperties> properties_ GUARDED_BY(mutex_);  // once it is

  WaitingListeners listeners_;
  BrokerSurvey survey_;
};

// OK for what initialized the controller already; an error for anything else.
absl::StatusOr<v1::InitializeResponse> InitializeAgain(const MetaProperties& properties,
                                                       const v1::InitializeRequest& request);

// A controller that belongs to a cluster. Owned by Daemon; any thread.
class ClusterMember final : public rpc::ClusterHost {
 public:
  // `births` and `move_host` outlive this. `move_host` is null unless the controller runs in
  // KRaft's directory.
  ClusterMember(const ServerConfig& config, const MetaProperties& properties, ClaimStore& births,
                rpc::ClusterHost* move_host = nullptr);

  v1::DescribeNodeResponse Describe() const override;
  absl::Status CheckInitialize(const v1::InitializeRequest& request) const override;
  absl::StatusOr<v1::InitializeResponse> Initialize(const v1::InitializeRequest& request) override;
  absl::StatusOr<v1::InitializeResponse> Restore(const v1::InitializeRequest& request,
                                                 const backup::Backup& backup) override {
    return move_host_ == nullptr ? Initialize(request) : move_host_->Restore(request, backup);
  }
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) override {
    return AnswerAsMember(description_, request);
  }
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest& request) override {
    return births_.Answer(request);
  }
  absl::StatusOr<v1::DescribeMoveResponse> DescribeMove(
      const v1::DescribeMoveRequest& request) const override {
    return move_host_ == nullptr ? ClusterHost::DescribeMove(request)
                                 : move_host_->DescribeMove(request);
  }

 private:
  ClaimStore& births_;
  rpc::ClusterHost* const move_host_;
  const MetaProperties properties_;
  const v1::DescribeNodeResponse description_;
};

}  // namespace kvorum
