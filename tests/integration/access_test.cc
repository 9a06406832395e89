// Calls every method as every kind of caller, over real connections. The table is written by hand,
// so that a change to a rule of the schema (docs/reference/permissions.md) must be confirmed here.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "kvorum/v1/access.pb.h"
#include "kvorum/v1/schema_lists.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"
#include "tests/support/test_authority.h"

namespace kvorum::testing {
namespace {

namespace pb = google::protobuf;

// Callers are identified by the common names of their certificates.
const std::vector<std::string> kCallers = {"admin", "broker-1", "broker-2", "alice",
                                           "controller-1"};
const std::set<std::string> kEverybody(kCallers.begin(), kCallers.end());
const std::set<std::string> kAdmin = {"admin"};
const std::set<std::string> kBrokers = {"admin", "broker-1", "broker-2"};
const std::set<std::string> kBrokerOne = {"admin", "broker-1"};

struct Row {
  std::string request;              // in protobuf's text format
  std::set<std::string> permitted;  // without any ACL
};

const std::map<std::string, Row> kAccessTable = {
    {"AclService/CreateAcls", {"", kAdmin}},
    {"AclService/DeleteAcls", {"", kAdmin}},
    {"AclService/DescribeAcls", {"", kBrokers}},
    {"AclService/BlockPrincipal", {"", kAdmin}},
    {"AclService/UnblockPrincipal", {"", kAdmin}},
    {"AclService/ListBlocks", {"", kBrokers}},
    {"BalanceService/AlterBalance", {"", kAdmin}},
    {"BalanceService/CheckStop", {"", kBrokers}},
    {"BalanceService/DescribeBalance", {"", kBrokers}},
    {"BalanceService/ReportSizes", {"broker_id: 1", kBrokerOne}},
    {"BrokerService/AcknowledgeMetadata", {"broker_id: 1", kBrokerOne}},
    {"BrokerService/ClaimPartitions", {"broker_id: 1", kBrokerOne}},
    {"BrokerService/DrainBroker", {"broker_id: 1", kAdmin}},
    {"BrokerService/GetBroker", {"broker_id: 1", kBrokers}},
    {"BrokerService/Heartbeat", {"broker_id: 1", kBrokerOne}},
    {"BrokerService/HoldSession", {"broker_id: 1", kBrokerOne}},
    {"BrokerService/ListBrokers", {"", kBrokers}},
    {"BrokerService/RegisterBroker", {"broker_id: 1", kBrokerOne}},
    {"BrokerService/UndrainBroker", {"broker_id: 1", kAdmin}},
    {"BrokerService/UnregisterBroker", {"broker_id: 1", kAdmin}},
    {"ConfigService/AlterConfigs",
     {"resources { resource { type: CONFIG_RESOURCE_TYPE_TOPIC name: 't' } }", kAdmin}},
    {"ConfigService/DescribeConfigs",
     {"resources { resource { type: CONFIG_RESOURCE_TYPE_TOPIC name: 't' } }", kBrokers}},
    {"CredentialService/AlterUserScramCredentials", {"", kAdmin}},
    {"CredentialService/DescribeUserScramCredentials", {"", kBrokers}},
    {"DiagnosisService/DescribeTraffic", {"", kAdmin}},
    {"DiagnosisService/Diagnose", {"", kAdmin}},
    {"EntryService/AlterLimits", {"", kAdmin}},
    {"EntryService/Delete", {"key: 'k'", kAdmin}},
    {"EntryService/DeleteMany", {"range { prefix: 'k' }", kAdmin}},
    {"EntryService/Get", {"key: 'k'", kBrokers}},
    {"EntryService/GetMany", {"names { key: 'k' }", kBrokers}},
    {"EntryService/List", {"", kEverybody}},  // returns only the entries the caller may see
    {"EntryService/ListNamespaces", {"", kEverybody}},
    {"EntryService/Put", {"key: 'k'", kAdmin}},
    {"EntryService/PutExpiring", {"key: 'k' ttl { seconds: 60 }", kAdmin}},
    {"EntryService/Update", {"key: 'k' keep_owner: true", kAdmin}},
    {"FeatureService/DescribeFeatures", {"", kEverybody}},
    {"FeatureService/UpdateFeatures", {"", kAdmin}},
    {"KafkaService/AssignReplicasToDirs", {"broker_id: 1", kBrokerOne}},
    {"KafkaService/DescribeKafka", {"", kBrokers}},
    {"KafkaService/EnableKafka", {"", kAdmin}},
    {"KafkaService/HandBack", {"", kAdmin}},
    {"KafkaService/ResumeKafka", {"", kAdmin}},
    {"PolicyService/CheckPolicies", {"", kBrokers}},
    {"PolicyService/ListPolicies", {"", kBrokers}},
    {"PolicyService/DeletePolicy", {"", kAdmin}},
    {"PolicyService/SetPolicy", {"", kAdmin}},
    {"TenantService/CreateTenant", {"", kAdmin}},
    {"TenantService/AlterTenant", {"", kAdmin}},
    {"TenantService/DeleteTenant", {"", kAdmin}},
    {"TenantService/ImportTenant", {"", kAdmin}},
    {"TenantService/ListTenants", {"", kBrokers}},
    {"TenantService/ReadTenant", {"", kAdmin}},
    {"TenantService/ListTenantChanges", {"", kAdmin}},
    {"TenantService/UndoTenant", {"", kAdmin}},
    {"MaintenanceService/DigestMetadata", {"broker_id: 1", kBrokerOne}},
    {"MaintenanceService/DownloadBackup", {"", kAdmin}},
    {"MaintenanceService/FindPosition", {"", kEverybody}},
    {"MaintenanceService/ListCommits", {"", kAdmin}},
    {"MaintenanceService/TriggerSnapshot", {"", kAdmin}},
    {"MetadataService/AwaitApplied", {"", kEverybody}},
    {"MetadataService/Commit", {"operations { put_entry { key: 'k' } }", kAdmin}},
    {"PipelineService/Write", {"writes { put_entry { key: 'k' } }", kAdmin}},
    {"ProducerIdService/AllocateProducerIds", {"broker_id: 1", kBrokerOne}},
    {"QuorumService/AddVoter", {"", kAdmin}},
    {"QuorumService/DescribeCluster", {"", kEverybody}},
    {"QuorumService/DescribeQuorum", {"", kEverybody}},
    {"QuorumService/RemoveVoter", {"node_id: 9", kAdmin}},
    {"QuorumService/TransferLeadership", {"", kAdmin}},
    {"QuorumService/UpdateVoter", {"", kAdmin}},
    {"QuotaService/AlterClientQuotas", {"", kAdmin}},
    {"QuotaService/DescribeClientQuotas", {"", kBrokers}},
    {"SessionService/AcquireLock", {"key: 'k'", kAdmin}},
    {"SessionService/CloseSession", {"", kEverybody}},
    {"SessionService/ListSessions", {"", kBrokers}},
    {"SessionService/OpenSession", {"", kAdmin}},
    {"SessionService/RenewSession", {"", kEverybody}},
    {"TopicService/AlterPartition", {"broker_id: 1", kBrokerOne}},
    {"TopicService/AlterPartitionReassignments", {"", kAdmin}},
    {"TopicService/CreatePartitions", {"topics { name: 't' new_partition_count: 2 }", kAdmin}},
    {"TopicService/CreateTopics", {"topics { name: 't' }", kAdmin}},
    {"TopicService/DeleteTopics", {"topics { name: 't' }", kAdmin}},
    {"TopicService/DescribePartitions", {"", kEverybody}},
    {"TopicService/ElectLeaders", {"", kAdmin}},
    {"TopicService/GetTopic", {"topic { name: 't' }", kBrokers}},
    {"TopicService/ListPartitionReassignments", {"", kBrokers}},
    {"TopicService/ListTopics", {"", kEverybody}},
};

// Returns all methods except those between controllers and the stream, which are tested elsewhere.
std::set<std::string> MethodsForClients() {
  // The schema's list also covers services that are still missing from the table.
#define KVORUM_METHOD_NAME(service, method, message) #service "/" #method,
  std::set<std::string> methods = {KVORUM_CLIENT_METHODS(KVORUM_METHOD_NAME)};
#undef KVORUM_METHOD_NAME
  const pb::DescriptorPool& pool = *pb::DescriptorPool::generated_pool();
  for (const auto& [known, row] : kAccessTable) {
    const std::string service = known.substr(0, known.find('/'));
    const auto* file = pool.FindServiceByName("kvorum.v1." + service)->file();
    for (int i = 0; i < file->service_count(); ++i) {
      for (int j = 0; j < file->service(i)->method_count(); ++j) {
        const pb::MethodDescriptor& method = *file->service(i)->method(j);
        if (method.name() != "Subscribe") {
          methods.insert(fmt::format("{}/{}", method.service()->name(), method.name()));
        }
      }
    }
  }
  return methods;
}

class AccessTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_GE(cluster_.WaitForLeader(), 0) << cluster_.ReadLog(0);
  }
  std::shared_ptr<grpc::Channel> ConnectAs(const std::string& name, const std::string& endpoint) {
    return MakeRawChannel(endpoint, ChannelCredentialsOf(cluster_.authority().Give(name)));
  }
  // Returns whether the call, or one of its items, was rejected for lack of permission.
  static bool IsRefused(const std::string& method, const RawAnswer& answer) {
    if (!answer.status.ok()) {
      return answer.status.error_code() == grpc::StatusCode::PERMISSION_DENIED;
    }
    const std::unique_ptr<pb::Message> response = MakeResponse(method);
    EXPECT_TRUE(response->ParseFromString(answer.bytes)) << method;
    return Contains(response->ShortDebugString(), "AUTHORIZATION_FAILED");
  }

  Cluster cluster_{{.controllers = 1, .is_secure = true}};
};

TEST_F(AccessTest, EveryMethodIsForWhomTheTableSays) {
  std::set<std::string> known;
  for (const auto& [method, row] : kAccessTable) {
    known.insert(method);
  }
  EXPECT_EQ(known, MethodsForClients());
  for (const std::string& caller : kCallers) {
    const auto channel = ConnectAs(caller, cluster_.endpoint(0));
    for (const auto& [method, row] : kAccessTable) {
      const std::string name = "kvorum.v1." + method;
      const RawAnswer answer = Call(
          channel, {.method = name, .bytes = RequestFromText(name, row.request), .metadata = {}});
      EXPECT_NE(answer.status.error_code(), grpc::StatusCode::UNAVAILABLE)
          << answer.status.error_message();
      EXPECT_EQ(IsRefused(name, answer), !row.permitted.contains(caller))
          << method << " as " << caller << ": " << answer.status.error_message();
    }
  }
}

TEST_F(AccessTest, TheTableAlsoHoldsThroughAFollower) {
  const std::set<std::string> not_forwarded = {
      "PipelineService/Write",     "QuorumService/AddVoter",
      "QuorumService/RemoveVoter", "QuorumService/TransferLeadership",
      "QuorumService/UpdateVoter", "SessionService/RenewSession"};
  Cluster three({.controllers = 3, .is_secure = true});
  three.StartAll();
  ASSERT_GE(three.WaitForLeader(), 0);
  for (const std::string& caller : kCallers) {
    const auto channel = MakeRawChannel(three.endpoint((three.WaitForLeader() + 1) % 3),
                                        ChannelCredentialsOf(three.authority().Give(caller)));
    for (const auto& [method, row] : kAccessTable) {
      if (row.permitted == kBrokerOne || not_forwarded.contains(method)) {
        continue;
      }
      const std::string name = "kvorum.v1." + method;
      const RawCall call{
          .method = name, .bytes = RequestFromText(name, row.request), .metadata = {}};
      RawAnswer answer;
      ASSERT_TRUE(Eventually([&] {
        answer = Call(channel, call);
        return answer.status.error_code() != grpc::StatusCode::UNAVAILABLE;
      })) << method
          << ": " << answer.status.error_message();
      EXPECT_EQ(IsRefused(name, answer), !row.permitted.contains(caller))
          << method << " as " << caller << ": " << answer.status.error_message();
    }
  }
}

TEST_F(AccessTest, ABlockedPrincipalCanCallNoMethod) {
  const auto admin = ConnectAs("admin", cluster_.endpoint(0));
  const auto call = [](const auto& channel, const std::string& method, const std::string& text) {
    const std::string name = "kvorum.v1." + method;
    return Call(channel, {.method = name, .bytes = RequestFromText(name, text), .metadata = {}});
  };
  for (const std::string caller : {"alice", "broker-1"}) {
    const std::string principal = fmt::format("principal: 'User:{}'", caller);
    ASSERT_TRUE(call(admin, "AclService/BlockPrincipal", principal).status.ok());
    // Without its DENY ACLs, only the block record stops the caller.
    ASSERT_TRUE(call(admin, "AclService/DeleteAcls",
                     "filters { resource_type: 1 pattern_type: 1 operation: 1 permission: 1 }")
                    .status.ok());
    const auto channel = ConnectAs(caller, cluster_.endpoint(0));
    for (const auto& [method, row] : kAccessTable) {
      const RawAnswer answer = call(channel, method, row.request);
      EXPECT_TRUE(IsRefused("kvorum.v1." + method, answer))
          << method << " as " << caller << ": " << answer.status.error_message();
    }
  }
}

// A stolen broker certificate cannot access the log, and controllers cannot impersonate each other.
TEST_F(AccessTest, ControllersTalkToControllersAlone) {
  const pb::ServiceDescriptor& raft =
      *pb::DescriptorPool::generated_pool()->FindServiceByName("kvorum.v1.RaftService");
  ASSERT_GT(raft.method_count(), 5);
  for (const std::string& caller : kCallers) {
    const auto channel = ConnectAs(caller, cluster_.controller_endpoint(0));
    for (int i = 0; i < raft.method_count(); ++i) {
      const std::string name = fmt::format("kvorum.v1.RaftService/{}", raft.method(i)->name());
      // Relayed calls are those of clients, so they do not name their sender.
      const bool has_sender = raft.method(i)->input_type()->FindFieldByName("header") != nullptr;
      for (const int sender : has_sender ? std::vector{1, 2} : std::vector{1}) {
        const std::string text =
            has_sender ? fmt::format("header {{ sender {{ node_id: {} }} }}", sender) : "";
        const RawAnswer answer =
            Call(channel, {.method = name, .bytes = RequestFromText(name, text), .metadata = {}});
        EXPECT_EQ(IsRefused(name, answer), caller != "controller-1" || sender != 1)
            << name << " of node " << sender << " as " << caller << ": "
            << answer.status.error_message();
      }
    }
  }
}

TEST_F(AccessTest, AnotherAuthoritysCertificateIsNobodys) {
  const TestAuthority others(cluster_.path() + "/others");
  for (const std::string& endpoint : {cluster_.endpoint(0), cluster_.controller_endpoint(0)}) {
    const auto channel = MakeRawChannel(endpoint, ChannelCredentialsOf(others.Give("admin")));
    const RawAnswer answer = Call(
        channel, {.method = "kvorum.v1.QuorumService/DescribeQuorum", .bytes = "", .metadata = {}});
    EXPECT_EQ(answer.status.error_code(), grpc::StatusCode::UNAVAILABLE);
  }
}

}  // namespace
}  // namespace kvorum::testing
