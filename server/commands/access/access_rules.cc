#include "server/commands/access/access_rules.h"

#include <fmt/format.h>

#include <map>
#include <type_traits>

#include "kvorum/v1/cluster.pb.h"
#include "kvorum/v1/diagnosis.pb.h"
#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/overview.pb.h"
#include "kvorum/v1/pipeline.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "kvorum/v1/raft.pb.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/commands/commands.h"

namespace kvorum {
namespace {

using SchemaFiles = std::map<std::string, const google::protobuf::FileDescriptor*>;  // by name

template <typename... Requests>
void AddFilesOf(std::type_identity<std::variant<Requests...>> /*requests*/, SchemaFiles& files) {
  (files.emplace(Requests::descriptor()->file()->name(), Requests::descriptor()->file()), ...);
}

// Returns the schema files that define services.
SchemaFiles Files() {
  using OneOfEachOtherFile =
      std::variant<v1::InitializeRequest, v1::DiagnoseRequest, v1::TriggerSnapshotRequest,
                   v1::GetOverviewRequest, v1::AddVoterRequest, v1::VoteRequest,
                   v1::SubscribeRequest, v1::WriteRequest>;
  SchemaFiles files;
  AddFilesOf(std::type_identity<CommandRequest>(), files);
  AddFilesOf(std::type_identity<QueryRequest>(), files);
  AddFilesOf(std::type_identity<OneOfEachOtherFile>(), files);
  return files;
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
  for (const auto& [name, file] : Files()) {
    VisitMethods(*file, [&missing](const google::protobuf::MethodDescriptor& method) {
      if (!IsSound(method.options().GetExtension(v1::access))) {
        missing += " " + NameOf(method);
      }
    });
  }
  return missing.empty() ? absl::OkStatus()
                         : InvalidRequest(fmt::format("no valid option (access):{}", missing));
}

MethodAccess FindMethodAccess(const google::protobuf::Descriptor& request) {
  const google::protobuf::MethodDescriptor* found = nullptr;
  VisitMethods(*request.file(), [&](const google::protobuf::MethodDescriptor& method) {
    found = method.input_type() == &request ? &method : found;
  });
  KVORUM_CHECK(found != nullptr, "no method takes {}", request.full_name());
  MethodAccess access{NameOf(*found), found->options().GetExtension(v1::access)};
  KVORUM_CHECK(IsSound(access.rule), "{} has no valid option (access)", access.method);
  return access;
}

}  // namespace kvorum
