// Authorizes every kind of request for every kind of caller. If a request names no resource, the
// result must follow from the schema's rule alone.

#include "server/commands/access/authorization.h"

#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "server/metadata/configs/config_keys.h"
#include "server/metadata/restored_image.h"
#include "tests/support/access.h"

namespace kvorum {
namespace {

const AccessPolicy kEnforced{Authorization::kOn, nullptr};

// Returns an image that contains only `bindings`.
std::shared_ptr<const MetadataImage> ImageOf(const std::vector<v1::AclBinding>& bindings) {
  auto acls = std::make_shared<AclsImage>();
  Random random(1);
  for (const v1::AclBinding& binding : bindings) {
    v1::AccessControlEntryRecord record;
    record.set_id(Uuid::FromRandom(random).ToBytes());
    *record.mutable_binding() = binding;
    acls->Replay(record, Offset(0));
  }
  MetadataImage::Images images = MetadataImage::Empty()->images();
  std::get<SharedImage<AclsImage>>(images) = acls;
  return std::make_shared<const MetadataImage>(Provenance(), images);
}

template <typename Request>
bool IsPermitted(const CallerPtr& caller, const std::vector<v1::AclBinding>& bindings = {}) {
  Request request;
  if constexpr (requires { request.set_broker_id(7); }) {
    request.set_broker_id(7);
  }
  const auto image = ImageOf(bindings);
  return Authorize(kEnforced, AuthorizationContext(*image), caller, request).status.ok();
}

template <typename Request>
void CheckRequest() {
  const MethodAccess& access = AccessOf<Request>();
  SCOPED_TRACE(access.method);
  const v1::AccessRule& rule = access.rule;
  EXPECT_FALSE(IsPermitted<Request>(nullptr));
  EXPECT_TRUE(IsPermitted<Request>(SuperUser()));
  const bool is_for_brokers = rule.level() == v1::AccessRule::AS_BROKER;
  const bool is_on_cluster = rule.level() == v1::AccessRule::ON_CLUSTER;
  if (is_for_brokers || is_on_cluster || rule.level() == v1::AccessRule::ANYBODY) {
    EXPECT_EQ(IsPermitted<Request>(UserCaller("alice")), !is_for_brokers && !is_on_cluster);
  }
  if (is_for_brokers) {
    EXPECT_TRUE(IsPermitted<Request>(BrokerCaller(7)));
    EXPECT_FALSE(IsPermitted<Request>(BrokerCaller(8)));
    EXPECT_TRUE(IsPermitted<Request>(UserCaller("alice"),
                                     {AllowUser("alice", v1::ACL_OPERATION_CLUSTER_ACTION)}));
  }
  if (is_on_cluster) {
    EXPECT_TRUE(IsPermitted<Request>(UserCaller("alice"), {AllowUser("alice", rule.operation())}));
    EXPECT_FALSE(IsPermitted<Request>(UserCaller("bob"), {AllowUser("alice", rule.operation())}));
    EXPECT_EQ(IsPermitted<Request>(BrokerCaller(7)),
              rule.operation() == v1::ACL_OPERATION_DESCRIBE ||
                  rule.operation() == v1::ACL_OPERATION_DESCRIBE_CONFIGS)
        << "brokers read, and change nothing but themselves";
  }
}

template <typename... Requests>
void CheckAll(const std::variant<Requests...>* /*kinds*/) {
  (CheckRequest<Requests>(), ...);
}

TEST(AuthorizeTest, EveryRequestIsPermittedToWhomItsRuleSays) {
  CheckAll(static_cast<const CommandRequest*>(nullptr));
  CheckAll(static_cast<const QueryRequest*>(nullptr));
  CheckAll(static_cast<const std::variant<
               v1::HeartbeatRequest, v1::AcknowledgeMetadataRequest, v1::HoldSessionRequest,
               v1::AddVoterRequest, v1::RemoveVoterRequest, v1::UpdateVoterRequest,
               v1::TransferLeadershipRequest, v1::DescribeQuorumRequest, v1::DescribeClusterRequest,
               v1::TriggerSnapshotRequest, v1::ListCommitsRequest, v1::DigestMetadataRequest,
               v1::DownloadBackupRequest, v1::AwaitAppliedRequest>*>(nullptr));
}

TEST(AuthorizeTest, AConfigNeedsARightOnWhatItIsOf) {
  const auto image = ImageOf(
      {AllowUser("alice", v1::ACL_OPERATION_ALTER_CONFIGS, v1::ACL_RESOURCE_TYPE_GROUP, "g")});
  v1::AlterConfigsRequest request;
  for (const auto type :
       {v1::CONFIG_RESOURCE_TYPE_TOPIC, v1::CONFIG_RESOURCE_TYPE_GROUP,
        v1::CONFIG_RESOURCE_TYPE_BROKER, v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS}) {
    request.add_resources()->mutable_resource()->set_type(type);
    request.mutable_resources()->rbegin()->mutable_resource()->set_name("g");
  }
  const AuthorizationResult decision =
      Authorize(kEnforced, AuthorizationContext(*image), UserCaller("alice"), request);
  EXPECT_TRUE(decision.status.ok()) << decision.status;
  ASSERT_EQ(decision.items.size(), 3u);
  EXPECT_EQ(GetErrorReason(decision.items.at(0)), ErrorReason::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(GetErrorReason(decision.items.at(2)), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  EXPECT_EQ(GetErrorReason(decision.items.at(3)), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
}

TEST(AuthorizeTest, OnlySuperUsersPutARestoredClusterBackOnHold) {
  const auto original = ImageOf({AllowUser("alice", v1::ACL_OPERATION_ALL)});
  const MetadataImage resumed(Provenance{.end_offset = Offset(kOffsetsSkipped)},
                              original->images());
  v1::AlterConfigsRequest request;
  v1::AlterConfigsRequest::Item& item = *request.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  item.add_operations()->set_name(kUnfenceEnable);
  item.mutable_operations(0)->set_operation(v1::CONFIG_OPERATION_SET);
  item.mutable_operations(0)->set_value("false");
  const auto is_allowed = [&](const MetadataImage& image, const CallerPtr& caller) {
    const AuthorizationResult decision =
        Authorize(kEnforced, AuthorizationContext(image), caller, request);
    return decision.status.ok() && decision.items.empty();
  };
  EXPECT_TRUE(is_allowed(*original, UserCaller("alice")));
  EXPECT_FALSE(is_allowed(resumed, UserCaller("alice")));
  EXPECT_TRUE(is_allowed(resumed, SuperUser()));
  item.mutable_resource()->set_name("7");
  EXPECT_TRUE(is_allowed(resumed, UserCaller("alice")));
}

// A restore brings back permissions that were revoked after the backup.
TEST(AuthorizeTest, UntilARestoredClusterResumesOnlySuperUsersChangeIt) {
  const auto user = UserCaller("alice");
  const auto acls = ImageOf({AllowUser("alice", v1::ACL_OPERATION_ALL)});
  MetadataImage::Images images = acls->images();
  auto configs = std::make_shared<ConfigsImage>();
  v1::ConfigRecord held;
  held.set_resource_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  held.set_name(kUnfenceEnable);
  held.set_value("false");
  configs->Replay(held, Offset(0), acls->topics());
  std::get<SharedImage<ConfigsImage>>(images) = configs;
  const MetadataImage never_restored(Provenance(), images);
  EXPECT_TRUE(
      Authorize(kEnforced, AuthorizationContext(never_restored), user, v1::AddVoterRequest())
          .status.ok());
  const MetadataImage restored(Provenance{.end_offset = Offset(kOffsetsSkipped)}, images);
  const auto judge = [&](const auto& request, const CallerPtr& caller) {
    EXPECT_TRUE(Authorize(kEnforced, AuthorizationContext(*acls), caller, request).status.ok());
    return Authorize(kEnforced, AuthorizationContext(restored), caller, request).status;
  };
  v1::RegisterBrokerRequest broker;
  broker.set_broker_id(7);
  EXPECT_TRUE(judge(broker, BrokerCaller(7)).ok());
  EXPECT_TRUE(judge(v1::ListBrokersRequest(), user).ok());
  EXPECT_TRUE(judge(v1::AddVoterRequest(), SuperUser()).ok());
  for (const absl::Status& refused :
       {judge(v1::AddVoterRequest(), user), judge(v1::DownloadBackupRequest(), user)}) {
    EXPECT_EQ(GetErrorReason(refused), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
    EXPECT_NE(refused.message().find("cluster resume"), std::string::npos) << refused;
  }
}

TEST(AuthorizeTest, WhoNamesTooMuchIsNotLookedAtForever) {
  const auto image = ImageOf({AllowUser("alice", v1::ACL_OPERATION_CREATE)});
  v1::CreateTopicsRequest request;
  for (int i = 0; i < 30'000; ++i) {
    request.add_topics()->set_name("t");
  }
  EXPECT_EQ(
      GetErrorReason(
          Authorize(kEnforced, AuthorizationContext(*image), UserCaller("alice"), request).status),
      ErrorReason::POLICY_VIOLATION);
  EXPECT_EQ(
      GetErrorReason(
          Authorize(kEnforced, AuthorizationContext(*image), UserCaller("bob"), request).status),
      ErrorReason::TOPIC_AUTHORIZATION_FAILED);
}

}  // namespace
}  // namespace kvorum
