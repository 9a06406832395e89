#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/metadata/access/access_rules.h"
#include "server/metadata/commands.h"

namespace kvorum {

// What of an answer is left out where the caller may not see it, instead of refusing the request.
enum class AnswerPart {
  kList,          // what a list has of it
  kExplanations,  // of placements: they tell racks
  kBrokers,       // which have applied a write
};

// Who is refused if a need is not met.
struct PermissionSource {
  enum class Part { kRequest, kItem, kOperation, kPrecondition, kView };
  Part part = Part::kRequest;
  int index = 0;  // of the item, operation or precondition
  AnswerPart view = AnswerPart::kList;
};

// One thing that a request needs. `level` says which fields count.
struct Permission {
  v1::AccessRule::Level level = v1::AccessRule::ANYBODY;
  PermissionSource of{};
  // ON_RESOURCE, ON_CLUSTER, ON_ANY_RESOURCE; of SESSION_OWNER `name` is the session's id
  v1::AclOperation operation = v1::ACL_OPERATION_UNSPECIFIED;
  v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_CLUSTER;
  std::string name = kAclClusterName;
  bool is_prefix = false;                       // all that begins with `name`
  bool or_on_cluster = false;                   // the operation on the cluster is as good
  std::optional<Uuid> topic_id = std::nullopt;  // a topic by its id, in the place of `name`
  // AS_BROKER
  BrokerId broker{};
  bool only_if_restored = false;  // it applies only to a cluster that was restored from a backup
};

// What a request needs, in the order in which it names things. Lives for one judgement.
class RequiredPermissions {
 public:
  explicit RequiredPermissions(const MethodAccess& access) : access_(access) {
    Begin(access, std::nullopt);
  }

  const std::string& method() const { return access_.method; }
  const std::vector<Permission>& all() const { return all_; }
  // More than any sound request names: the rest was not looked at.
  bool is_too_much() const { return is_too_much_; }

  // What is added next is that of an operation, or a precondition, of a transaction.
  void BeginPart(const MethodAccess& access, PermissionSource part) { Begin(access, part); }

  // What the method's rule asks for, on a thing that the request names; `item`: for that item only.
  void AddName(std::string name, std::optional<int> item = {});
  void AddTopic(const v1::TopicRef& topic, std::optional<int> item = {});
  void AddConfigs(const v1::ConfigResource& resource, std::optional<int> item = {});
  // To be that broker.
  void AddBroker(int32_t broker_id);
  // To have opened that session.
  void AddSession(std::string session_id);

  // DESCRIBE on the cluster, for something that the request names beside its subject.
  void AddClusterInfo();
  // As in AddName, for all that begins with `prefix`: else the caller is shown less.
  void AddList(std::string prefix);
  // DESCRIBE on the cluster: else the caller is not shown it.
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

// Each kind of request has its own, which adds what it names: what the method itself needs is said
// by its rule. Who adds a request adds one, here or beside its Execute or Query, or it does not
// compile.
void AppendPermissions(const v1::PutEntryRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DeleteEntryRequest& request, RequiredPermissions& needs);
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
// As the broker that is named.
void AppendPermissions(const v1::RegisterBrokerRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AlterPartitionRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AllocateProducerIdsRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::HeartbeatRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::AcknowledgeMetadataRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::HoldSessionRequest& request, RequiredPermissions& needs);
void AppendPermissions(const v1::DigestMetadataRequest& request, RequiredPermissions& needs);
// Their rules say it all.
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
inline void AppendPermissions(const v1::ListCommitsRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DownloadBackupRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::AwaitAppliedRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::OpenSessionRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ListSessionsRequest&, RequiredPermissions&) {}

// All that `request` needs.
template <typename Request>
RequiredPermissions RequiredPermissionsOf(const Request& request) {
  RequiredPermissions needs(AccessOf<Request>());
  // Who waits for brokers learns of them.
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
