#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvorum/v1/kafka.pb.h"
#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/commands/access/access_rules.h"
#include "server/commands/commands.h"

namespace kvorum {

// A part of a response that is omitted if the caller may not see it. The request still succeeds.
enum class AnswerPart {
  kList,          // items of a list
  kExplanations,  // placement explanations, which reveal racks
  kBrokers,       // the brokers that have applied a write
};

// The part of a request that is refused if a permission is missing.
struct PermissionSource {
  enum class Part { kRequest, kItem, kOperation, kPrecondition, kView };
  Part part = Part::kRequest;
  int index = 0;  // of the item, operation or precondition
  AnswerPart view = AnswerPart::kList;
};

// One permission that a request needs. `level` determines which fields are used.
struct Permission {
  v1::AccessRule::Level level = v1::AccessRule::ANYBODY;
  PermissionSource of{};
  // Used by ON_RESOURCE, ON_CLUSTER and ON_ANY_RESOURCE. For SESSION_OWNER, `name` is the session
  // id.
  v1::AclOperation operation = v1::ACL_OPERATION_UNSPECIFIED;
  v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_CLUSTER;
  std::string name = kAclClusterName;
  bool is_prefix = false;                       // covers all names that begin with `name`
  bool or_on_cluster = false;                   // the operation on the cluster also suffices
  std::optional<Uuid> topic_id = std::nullopt;  // identifies a topic instead of `name`
  // Used by AS_BROKER.
  BrokerId broker{};
  // If it is set, the call can change this lease, and `broker` can be an ephemeral node.
  std::optional<BrokerEpoch> lease = std::nullopt;
  bool only_if_restored = false;  // it applies only to a cluster that was restored from a backup
  // If true, it applies only if the entry `name` exists and is not already ephemeral and the
  // caller's.
  bool only_if_taking_over = false;
  bool only_if_permanent = false;  // it applies only if the entry `name` exists and does not expire
};

// Returns the permission that an ephemeral node needs for each of its topics.
Permission PermissionToServe(std::string topic);

// The permissions that a request needs, in request order. It lives for one authorization.
class RequiredPermissions {
 public:
  explicit RequiredPermissions(const MethodAccess& access) : access_(access) {
    Begin(access, std::nullopt);
  }

  const std::string& method() const { return access_.method; }
  const std::vector<Permission>& all() const { return all_; }
  // Returns true if the request names more resources than a valid one can. The rest were skipped.
  bool is_too_much() const { return is_too_much_; }

  // Attributes the following permissions to one operation or precondition of a transaction.
  void BeginPart(const MethodAccess& access, PermissionSource part) { Begin(access, part); }

  // Requires the permission of the method's rule on a named resource. If `item` is set, a denial
  // refuses only that item.
  void AddName(std::string name, std::optional<int> item = {});
  // Requires it on all names that begin with `prefix`.
  void AddPrefix(std::string prefix);
  void AddTopic(const v1::TopicRef& topic, std::optional<int> item = {});
  void AddConfigs(const v1::ConfigResource& resource, std::optional<int> item = {});
  // Requires permission to act as that broker.
  void AddBroker(int32_t broker_id);
  // Requires permission to run an ephemeral node for these topics.
  void AddNodeTopics(const google::protobuf::RepeatedPtrField<std::string>& topics);
  // Requires ownership of that session.
  void AddSession(std::string session_id);

  // Requires DESCRIBE on the cluster, for a resource that the request names besides its subject.
  void AddClusterInfo();
  // Like AddName for all names that begin with `prefix`, but a denial only filters the list.
  void AddList(std::string prefix);
  // Omits `view` from the response unless the caller has DESCRIBE on the cluster.
  void AddView(AnswerPart view);

  void Add(Permission need);

 private:
  void Begin(const MethodAccess& access, const std::optional<PermissionSource>& part);
  Permission ByRule(std::optional<int> item) const;

  const MethodAccess& access_;
  const v1::AccessRule* rule_ = nullptr;
  std::optional<PermissionSource> part_;  // of a transaction
  std::vector<Permission> all_;
  bool is_too_much_ = false;
};

// Each overload adds the resources that its request names; the method's rule supplies the
// operation. A new request type does not compile without an overload, here or next to its Execute
// or Query.
void AppendPermissions(const v1::PutEntryRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DeleteEntryRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::PutExpiringEntryRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::UpdateEntryRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DeleteEntriesRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::GetEntriesRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::GetEntryRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::ListEntriesRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::ListEntryNamespacesRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::CreateTopicsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DeleteTopicsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::CreatePartitionsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::ListTopicsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::GetTopicRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DescribePartitionsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AlterConfigsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DescribeConfigsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::CommitRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::RenewSessionRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::CloseSessionRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AcquireLockRequest& request, RequiredPermissions& needs);
// These require permission to act as the named broker.
void AppendPermissions(const v1::RegisterBrokerRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AlterPartitionRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AssignReplicasToDirsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AllocateProducerIdsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::ClaimPartitionsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::HeartbeatRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AcknowledgeMetadataRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::HoldSessionRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DigestMetadataRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::ReportSizesRequest& request, RequiredPermissions& needs);
// These need nothing beyond the rule of their method.
inline void AppendPermissions(const v1::AlterEntryLimitsRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::UnregisterBrokerRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DrainBrokerRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::UndrainBrokerRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::GetBrokerRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ListBrokersRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ElectLeadersRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::AlterPartitionReassignmentsRequest&, RequiredPermissions&) {
}
inline void AppendPermissions(const v1::ListPartitionReassignmentsRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::AddVoterRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::RemoveVoterRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::UpdateVoterRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::TransferLeadershipRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DescribeQuorumRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DescribeClusterRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::TriggerSnapshotRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::FindPositionRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ListCommitsRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DownloadBackupRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::AwaitAppliedRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::OpenSessionRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ListSessionsRequest&, RequiredPermissions&) {}

// Returns all permissions that `request` needs.
template <typename Request>
RequiredPermissions RequiredPermissionsOf(const Request& request) {
  RequiredPermissions needs(AccessOf<Request>());
  // Waiting for brokers reveals information about them.
  const auto add_wait = [&needs](const auto& wait) {
    if (!wait.wait_broker_ids().empty()) {
      needs.AddClusterInfo();
    } else if (wait.wait() > v1::WAIT_COMMITTED) {
      needs.AddView(AnswerPart::kBrokers);
    }
  };
  if constexpr (requires { request.wait_broker_ids(); }) {
    add_wait(request);
  } else if constexpr (requires { request.options().wait_broker_ids(); }) {
    add_wait(request.options());
  }
  AppendPermissions(request, needs);
  return needs;
}

}  // namespace kvorum
