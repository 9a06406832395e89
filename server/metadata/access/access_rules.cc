#include "server/metadata/access/access_rules.h"

#include <fmt/format.h>

#include <array>

#include "kvorum/v1/cluster.pb.h"
#include "kvorum/v1/diagnosis.pb.h"
#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/overview.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "kvorum/v1/raft.pb.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/metadata/commands.h"

namespace kvorum {
namespace {

// Those that have services.
std::array<const google::protobuf::FileDescriptor*, 18> Files() {
  return {v1::CreateAclsRequest::descriptor()->file(),
          v1::HeartbeatRequest::descriptor()->file(),
          v1::InitializeRequest::descriptor()->file(),
          v1::AlterConfigsRequest::descriptor()->file(),
          v1::AlterUserScramCredentialsRequest::descriptor()->file(),
          v1::DiagnoseRequest::descriptor()->file(),
          v1::PutEntryRequest::descriptor()->file(),
          v1::UpdateFeaturesRequest::descriptor()->file(),
          v1::TriggerSnapshotRequest::descriptor()->file(),
          v1::CommitRequest::descriptor()->file(),
          v1::GetOverviewRequest::descriptor()->file(),
          v1::AllocateProducerIdsRequest::descriptor()->file(),
          v1::AddVoterRequest::descriptor()->file(),
          v1::AlterClientQuotasRequest::descriptor()->file(),
          v1::VoteRequest::descriptor()->file(),
          v1::OpenSessionRequest::descriptor()->file(),
          v1::SubscribeRequest::descriptor()->file(),
          v1::CreateTopicsRequest::descriptor()->file()};
}

std::string NameOf(const google::protobuf::MethodDescriptor& method) {
  return fmt::format("{}/{}", method.service()->name(), method.name());
}

bool IsSound(const v1::AccessRule& rule) {
  switch (rule.level()) {
    case v1::AccessRule::ON_CLUSTER:
    case v1::AccessRule::ON_ANY_RESOURCE:
      return rule.operation() != v1::ACL_OPERATION_UNSPECIFIED;
    case v1::AccessRule::ANYBODY:
    case v1::AccessRule::ON_RESOURCE:
    case v1::AccessRule::AS_BROKER:
    case v1::AccessRule::SESSION_OWNER:
    case v1::AccessRule::CONTROLLER:
    case v1::AccessRule::SUPER_USER:
      return true;
    default:
      return false;
  }
}

// Calls `visit` with each method of `file`.
template <typename Visitor>
void VisitMethods(const google::protobuf::FileDescriptor& file, const Visitor& visit) {
  for (int i = 0; i < file.service_count(); ++i) {
    for (int j = 0; j < file.service(i)->method_count(); ++j) {
      visit(*file.service(i)->method(j));
    }
  }
}

}  // namespace

absl::Status CheckAccessRules() {
  std::string missing;
  for (const google::protobuf::FileDescriptor* file : Files()) {
    VisitMethods(*file, [&missing](const google::protobuf::MethodDescriptor& method) {
      if (!IsSound(method.options().GetExtension(v1::access))) {
        missing += " " + NameOf(method);
      }
    });
  }
  return missing.empty() ? absl::OkStatus()
                         : InvalidRequest(fmt::format("no sound option (access):{}", missing));
}

MethodAccess FindMethodAccess(const google::protobuf::Descriptor& request) {
  const google::protobuf::MethodDescriptor* found = nullptr;
  VisitMethods(*request.file(), [&](const google::protobuf::MethodDescriptor& method) {
    found = method.input_type() == &request ? &method : found;
  });
  KVORUM_CHECK(found != nullptr, "no method takes {}", request.full_name());
  MethodAccess access{NameOf(*found), found->options().GetExtension(v1::access)};
  KVORUM_CHECK(IsSound(access.rule), "{} has no sound option (access)", access.method);
  return access;
}

}  // namespace kvorum
