#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/mutex.h"
#include "server/bootstrap/first_state_source.h"
#include "server/kafka/properties/controller_file.h"
#include "server/kafka/take_over/agreement.h"
#include "server/kafka/take_over/cluster_usage.h"
#include "server/kafka/take_over/kraft_admission.h"
#include "server/kafka/take_over/kraft_recovery.h"
#include "server/kafka/take_over/kraft_watch.h"
#include "server/kafka/take_over/own_directory.h"
#include "server/kafka/take_over/switch_storage.h"
#include "server/rpc/cluster/switch_peers.h"

namespace kvorum {

// A controller that runs in KRaft's directory. It gets its first state by driving SwitchAgreement,
// and waits again after a hand-back or if its unused cluster is replaced.
class KraftController final : public FirstStateSource {
 public:
  // `file` must outlive this.
  KraftController(const kafka::ControllerFile& file, OwnDirectory own,
                  std::unique_ptr<KraftAdmission> admission);

  const std::shared_ptr<rpc::Security>& security() const { return security_; }
  const kafka::SwitchAgreement& agreement() const { return agreement_; }

  // Fails if this directory is empty and another controller runs KRaft, whose log it cannot fetch,
  // unless the cluster has already moved to Kvorum.
  absl::Status CheckMayWait() const;
  // These ask the other controllers, and block for a few seconds if one is unreachable.
  // FindMemberPeer returns the position at which a member's cluster started, if a member answers.
  std::optional<kafka::SwitchPosition> FindMemberPeer() const;
  absl::StatusOr<kafka::KraftLeader> FindKraftLeader() const;
  // Enables the directory for KRaft, if a KRaft leader proves that this is safe. Returns
  // InvalidArgument if only the controller's file prevents that.
  absl::Status Release();
  // Makes Step fail once Release would succeed, so that a launcher can start KRaft.
  void ExitWhenKraftLeads();
  // Makes the advice after a hand-back name the launcher's `variable`, which selects Kvorum.
  void set_enabling_variable(std::string variable) { enabling_variable_ = std::move(variable); }

  bool is_waiting() const override {
    return !agreement_.is_member() || has_ended_ || awaits_recovery_;
  }
  // Fails for a member whose controller listener was renamed.
  absl::Status Prepare(ServerConfig& config) override;
  std::string Announcement() const override;
  absl::StatusOr<Duration> Step() override;
  absl::Status Accept(const SuppliedState& state) override;

  Duration Observe(Member& member) override;
  void OnNodeStopped(Member& member) override;
  absl::Status OnStorageClosed() override;

  v1::DescribeNodeResponse Describe() const override;
  absl::Status Refusal() const override;
  absl::StatusOr<Verdict> Check(const SuppliedState& state) const override;
  absl::Status CheckOwnConfigs(const ConfigsImage& before, const ConfigsImage& after) override {
    return admission_->CheckChange(before, after);
  }
  absl::StatusOr<v1::DescribeMoveResponse> DescribeMove(
      const v1::DescribeMoveRequest& request) const override;

 private:
  // The state that other threads can read.
  struct Published {
    v1::MoveStatus status;
    TimePoint time;
    std::string advice;
    std::optional<MetaProperties> member;
    RecoveryPermission permission = RecoveryPermission::kUnknown;
    bool is_handed_back = false;
  };

  // Returns the addresses of all other controllers that this one knows.
  std::vector<HostPort> OtherAddresses() const;
  // Returns the peers of this cluster that answer, and describes the others in `problems`.
  std::vector<kafka::SwitchPeer> CollectPeers(std::vector<std::string>& problems);
  // Returns true if ExitWhenKraftLeads was called, and a KRaft leader proves a release safe.
  bool MustYieldToKraft();
  std::string DescribeWait(const std::vector<kafka::SwitchPeer>& peers) const;
  // Stores this member's right to a predecessor's vote until it is a voter.
  void StoreInheritedVote(const MemberFacts& facts);
  // Decides whether this member's data may be replaced. Without `facts`, the data stays.
  void UpdateUsage(const std::optional<MemberFacts>& facts);
  // Returns the peers for whose state this member might have to stop.
  std::vector<kafka::SwitchPeer> CollectSuccessors(const MemberFacts& facts);
  Published published() const EXCLUDES_LOCK(mutex_);
  void Publish(const std::string& advice, int32_t leader_epoch = 0) EXCLUDES_LOCK(mutex_);

  const kafka::ControllerFile& file_;
  const ServerConfig& config_;
  const std::shared_ptr<rpc::Security> security_;
  const std::string founding_obstacle_;
  SwitchStorage storage_;
  kafka::SwitchAgreement agreement_;
  rpc::SwitchPeers peers_;
  const std::unique_ptr<KraftAdmission> admission_;
  std::optional<kafka::KraftWatch> kraft_watch_;
  google::protobuf::RepeatedPtrField<v1::KafkaVoter> members_;  // as last seen here or by a peer
  std::optional<uint64_t> unused_hash_;  // ClientStateHash of a founded cluster's first state
  ClusterUsage usage_ = ClusterUsage::kUnknown;
  RecoveryPermission permission_ = RecoveryPermission::kUnknown;
  std::optional<MetaProperties> member_;              // set while the data directory is open
  std::shared_ptr<const MetadataImage> final_image_;  // of a hand-back that is not stored yet
  bool has_ended_ = false;  // the member's cluster has ended, and Step has not acted on that yet
  bool awaits_recovery_ = false;
  std::string enabling_variable_;
  std::string logged_;
  TimePoint next_log_;

  mutable Mutex mutex_;
  Published published_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
