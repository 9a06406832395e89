// What the schema says of each method, as people read it. KVORUM_REWRITE_GOLDEN=1 writes
// protos/ACCESS.md anew; commit that only if you want what it says.

#include "server/metadata/access/access_rules.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>

#include "absl/strings/ascii.h"
#include "gtest/gtest.h"

namespace kvorum {
namespace {

namespace fs = std::filesystem;

const fs::path kRoot = fs::path(KVORUM_GOLDEN_DIR) / "../..";

constexpr char kHead[] = R"(# Who may call what

With `authorization = "on"` each method needs the following, and super-users may call all. Operations
and resources are those of the [ACLs](kvorum/v1/acl.proto). The table is made from the option
`access` of each method.

After a restore from a backup, rights that were revoked since are back. Until `kvorumctl cluster resume`
super-users alone may do more than read and act as a broker.

| method | needs |
|---|---|
)";

std::string ReadAll(const fs::path& path) {
  std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

std::string WordOf(const std::string& name, size_t prefix) {
  return name.size() > prefix ? name.substr(prefix) : "";
}

std::string ToText(const v1::AccessRule& rule) {
  const std::string operation =
      WordOf(v1::AclOperation_Name(rule.operation()), sizeof("ACL_OPERATION_") - 1);
  const std::string resource =
      WordOf(v1::AclResourceType_Name(rule.resource()), sizeof("ACL_RESOURCE_TYPE_") - 1);
  switch (rule.level()) {
    case v1::AccessRule::ANYBODY:
      return "nothing";
    case v1::AccessRule::ON_CLUSTER:
      return operation + " on the cluster";
    case v1::AccessRule::ON_RESOURCE:
      if (rule.operation() == v1::ACL_OPERATION_UNSPECIFIED) {
        return "what each part of it needs";
      }
      if (rule.resource() == v1::ACL_RESOURCE_TYPE_UNSPECIFIED) {
        return operation + " on each topic or group, or on the cluster for all else";
      }
      return fmt::format("{} on each {}{}", operation, absl::AsciiStrToLower(resource),
                         rule.or_on_cluster() ? ", or on the cluster" : "");
    case v1::AccessRule::ON_ANY_RESOURCE:
      return fmt::format("{} on at least one {}", operation, absl::AsciiStrToLower(resource));
    case v1::AccessRule::SESSION_OWNER:
      return "to have opened that session, or ALTER on the cluster";
    case v1::AccessRule::AS_BROKER:
      return "to be that broker, or CLUSTER_ACTION on the cluster";
    case v1::AccessRule::CONTROLLER:
      return "to be that controller";
    case v1::AccessRule::SUPER_USER:
      return "to be a super-user";
    default:
      return "";
  }
}

TEST(AccessRulesTest, EveryMethodSaysWhatItsCallerNeeds) {
  EXPECT_TRUE(CheckAccessRules().ok()) << CheckAccessRules();
  std::map<std::string, std::string> rows;
  for (const auto& entry : fs::directory_iterator(kRoot / "protos/kvorum/v1")) {
    const auto* file = google::protobuf::DescriptorPool::generated_pool()->FindFileByName(
        "kvorum/v1/" + entry.path().filename().string());
    EXPECT_EQ(file != nullptr && file->service_count() > 0,
              ReadAll(entry.path()).find("\nservice ") != std::string::npos)
        << entry.path() << ": CheckAccessRules knows it not";
    for (int i = 0; file != nullptr && i < file->service_count(); ++i) {
      for (int j = 0; j < file->service(i)->method_count(); ++j) {
        const auto& method = *file->service(i)->method(j);
        const std::string needs = ToText(method.options().GetExtension(v1::access));
        EXPECT_NE(needs, "") << method.full_name();
        rows[fmt::format("{}.{}", method.service()->name(), method.name())] = needs;
      }
    }
  }
  std::string page = kHead;
  for (const auto& [method, needs] : rows) {
    page += fmt::format("| {} | {} |\n", method, needs);
  }
  if (std::getenv("KVORUM_REWRITE_GOLDEN") != nullptr) {
    std::ofstream(kRoot / "protos/ACCESS.md") << page;
  }
  EXPECT_EQ(page, ReadAll(kRoot / "protos/ACCESS.md"));
}

}  // namespace
}  // namespace kvorum
