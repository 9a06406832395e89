#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/mutex.h"
#include "server/bootstrap/member_facts.h"
#include "server/bootstrap/waiting_listeners.h"
#include "server/kafka/properties/controller_file.h"
#include "server/kafka/take_over/agreement.h"
#include "server/kafka/take_over/cluster_usage.h"
#include "server/kafka/take_over/kraft_admission.h"
#include "server/kafka/take_over/kraft_recovery.h"
#include "server/kafka/take_over/move_storage.h"
#include "server/kafka/take_over/own_directory.h"
#include "server/rpc/cluster/move_peers.h"
#include "server/rpc/waiting_server.h"

namespace kvorum {

// A controller that runs in KRaft's directory. It drives MoveAgreement, and answers calls while it
// is not a member of a cluster. Owned by the command, and used on its main thread. The functions of
// WaitingHost may be called on any thread.
class KraftController final : public rpc::WaitingHost {
 public:
  // `file` must outlive this.
  KraftController(const kafka::ControllerFile& file, OwnDirectory own,
                  std::unique_ptr<KraftAdmission> admission);

  const std::shared_ptr<rpc::Security>& security() const { return security_; }
  const kafka::MoveAgreement& agreement() const { return agreement_; }
  bool may_serve() const { return agreement_.is_member() && !recovery_.has_begun(); }

  // Fails if this directory is empty and another controller runs KRaft, whose log it cannot fetch.
  absl::Status CheckMayWait() const;
  // Opens the port until StopListening. Returns Unavailable if it is taken.
  absl::Status Listen();
  void StopListening();

  // Takes the next step of a move, and logs what it waits for.
  void Step();
  // Completes the settings of a member. It fails if the controller listener was renamed.
  absl::Status PrepareMember(ServerConfig& config);
  // Stores this member's claim to a predecessor's vote until it is a voter. Returns true while the
  // claim is stored.
  bool UpdateVoteClaim(const MemberFacts& facts);
  // Returns true if this member must stop, because its cluster has ended, or is unused and is being
  // replaced.
  bool HasEnded(const MemberFacts& facts);
  // Decides whether this member's data may be replaced. Call it again once the node has stopped,
  // because a client may have written meanwhile. Without `facts`, the data stays.
  void UpdateUsage(const std::optional<MemberFacts>& facts);
  // Stores the snapshot for KRaft. REQUIRES: `image` has the final record, and the node is stopped.
  absl::Status HandBack(const std::shared_ptr<const MetadataImage>& image);
  // Enables the directory for KRaft, if a KRaft leader proves that this is safe.
  absl::Status Release();

  v1::DescribeNodeResponse Describe() const override EXCLUDES_LOCK(mutex_);
  absl::StatusOr<v1::DescribeMoveResponse> DescribeMove(
      const v1::DescribeMoveRequest& request) const override EXCLUDES_LOCK(mutex_);
  absl::Status Refusal() const override EXCLUDES_LOCK(mutex_);
  absl::Status CheckInitialize(const v1::InitializeRequest& request) const override {
    return recovery_.Check(request);
  }
  absl::StatusOr<v1::InitializeResponse> Initialize(const v1::InitializeRequest& request) override;
  absl::StatusOr<v1::InitializeResponse> Restore(const v1::InitializeRequest& request,
                                                 const backup::Backup& backup) override;
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest&) override { return Refusal(); }
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest&) override { return Refusal(); }

 private:
  // Returns the addresses of all other controllers that this one knows.
  std::vector<HostPort> OtherAddresses() const;
  // Returns the peers of this cluster that answer, and describes the others in `problems`.
  std::vector<kafka::MovePeer> CollectPeers(std::vector<std::string>& problems);
  std::string DescribeWait(const std::vector<kafka::MovePeer>& peers) const;
  // Applies the recovery that the operator has confirmed, if there is one.
  absl::Status ApplyRecovery();
  void SetListenerConfigs(kafka::Properties stored);
  v1::MoveStatus OwnStatus() const;
  void Publish(const std::string& advice, int32_t leader_epoch = 0) EXCLUDES_LOCK(mutex_);

  const kafka::ControllerFile& file_;
  const ServerConfig& config_;
  const std::shared_ptr<rpc::Security> security_;
  MoveStorage storage_;
  kafka::MoveAgreement agreement_;
  rpc::MovePeers peers_;
  KraftRecovery recovery_;
  const std::unique_ptr<KraftAdmission> admission_;
  google::protobuf::RepeatedPtrField<v1::KafkaVoter> members_;  // as last seen here or by a peer
  std::optional<uint64_t> unused_hash_;  // ClientStateHash of a founded cluster's first state
  ClusterUsage usage_ = ClusterUsage::kUnknown;
  std::string logged_;
  TimePoint next_log_;

  mutable Mutex mutex_;
  v1::MoveStatus status_ GUARDED_BY(mutex_);
  TimePoint published_ GUARDED_BY(mutex_);
  bool is_handed_back_ GUARDED_BY(mutex_) = false;
  std::string advice_ GUARDED_BY(mutex_);

  std::unique_ptr<WaitingListeners> listeners_;  // last, because its calls use the other members
};

}  // namespace kvorum
