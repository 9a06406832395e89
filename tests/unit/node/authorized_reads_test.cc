// Reads return only data that the caller may see under the ACLs applied on the responding node.

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/support/access.h"
#include "tests/support/requests.h"
#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class AuthorizedReadsTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(cluster.StartWithRights(refusals, SuperUser()));
    v1::RegisterBrokerRequest broker;
    broker.set_broker_id(1);
    broker.set_incarnation_id(std::string(16, 'b'));
    broker.add_endpoints()->set_name("PLAINTEXT");
    broker.mutable_endpoints(0)->set_host("b");
    broker.mutable_endpoints(0)->set_port(9092);
    const CommandAnswer registered = Run(broker);
    v1::HeartbeatRequest beat;
    beat.set_broker_id(1);
    beat.set_broker_epoch(registered->As<v1::RegisterBrokerResponse>().broker_epoch());
    beat.set_applied_offset(beat.broker_epoch() + 1);
    cluster.at(1).node().requests().HandleBrokerReport(
        cluster.now, beat, {.caller = cluster.caller},
        [](const absl::StatusOr<controller::BrokerReportReply>& reply) {
          ASSERT_TRUE(reply.ok()) << reply.status();
        });
    cluster.at(1).node().EndTurn(cluster.now);
    cluster.Settle();
    v1::CreateTopicsRequest topics;
    for (const std::string name : {"a", "b-1", "b-2", "c", "d"}) {
      topics.add_topics()->set_name(name);
      PutEntry("", name);
      PutEntry("n", name);
    }
    Run(topics);
  }

  CommandAnswer Run(const controller::Command& command) {
    const CommandAnswer answer = cluster.Submit(1, command);
    cluster.at(1).node().EndTurn(cluster.now);
    cluster.Settle();
    EXPECT_TRUE(answer->is_ok()) << answer->status();
    return answer;
  }
  void PutEntry(const std::string& name_space, const std::string& key) {
    v1::PutEntryRequest put;
    put.set_namespace_(name_space);
    put.set_key(key);
    Run(put);
  }
  void Allow(const std::vector<v1::AclBinding>& bindings) {
    const CallerPtr before = std::exchange(cluster.caller, SuperUser());
    Run(CreateAcls(bindings));
    cluster.caller = before;
  }
  QueryAnswer Ask(const controller::Query& query) {
    const QueryAnswer answer = cluster.Query(1, query);
    cluster.at(1).node().EndTurn(cluster.now);
    cluster.Settle();
    EXPECT_FALSE(answer->is_waiting());
    return answer;
  }

  // Returns all pages, with two topics per page.
  std::vector<std::vector<std::string>> TopicPages() {
    std::vector<std::vector<std::string>> pages;
    v1::ListTopicsRequest request;
    request.mutable_page()->set_page_size(2);
    do {
      const QueryAnswer answer = Ask(request);
      EXPECT_TRUE(answer->is_ok()) << answer->status();
      const auto& response = answer->As<v1::ListTopicsResponse>();
      pages.emplace_back();
      for (const v1::TopicInfo& topic : response.topics()) {
        pages.back().push_back(topic.name());
      }
      request.mutable_page()->set_page_token(response.page().next_page_token());
    } while (!request.page().page_token().empty());
    return pages;
  }

  TestCluster cluster{1};
  HeardRefusals refusals;
};

TEST_F(AuthorizedReadsTest, ListsLeaveOutBeforeTheyArePaged) {
  cluster.caller = UserCaller("alice");
  EXPECT_THAT(TopicPages(), ElementsAre(IsEmpty()));
  constexpr auto kDescribe = v1::ACL_OPERATION_DESCRIBE;
  Allow({AllowUser("alice", kDescribe, v1::ACL_RESOURCE_TYPE_TOPIC, "b*"),
         AllowUser("alice", kDescribe, v1::ACL_RESOURCE_TYPE_TOPIC, "d")});
  EXPECT_THAT(TopicPages(), ElementsAre(ElementsAre("b-1", "b-2"), ElementsAre("d")));
  const QueryAnswer partitions = Ask(v1::DescribePartitionsRequest());
  EXPECT_EQ(partitions->As<v1::DescribePartitionsResponse>().partitions_size(), 3);
  EXPECT_THAT(refusals.lines, IsEmpty()) << "to see less is no refusal";
}

TEST_F(AuthorizedReadsTest, EntriesAndNamespacesAreShownToWhomTheyAreAllowed) {
  constexpr auto kEntry = v1::ACL_RESOURCE_TYPE_ENTRY;
  cluster.caller = UserCaller("alice");
  Allow({AllowUser("alice", v1::ACL_OPERATION_READ, kEntry, "n/b*"),
         AllowUser("alice", v1::ACL_OPERATION_DESCRIBE, kEntry, "/*")});
  v1::ListEntriesRequest list;
  EXPECT_EQ(Ask(list)->As<v1::ListEntriesResponse>().entries_size(), 0);
  list.set_keys_only(true);
  EXPECT_EQ(Ask(list)->As<v1::ListEntriesResponse>().entries_size(), 5);
  list.set_namespace_("n");
  list.set_keys_only(false);
  EXPECT_EQ(Ask(list)->As<v1::ListEntriesResponse>().entries_size(), 2);
  const QueryAnswer namespaces = Ask(v1::ListEntryNamespacesRequest());
  const auto& shown = namespaces->As<v1::ListEntryNamespacesResponse>().namespaces();
  ASSERT_EQ(shown.size(), 1) << "only what is seen as a whole";
  EXPECT_EQ(shown[0].name(), "");
}

TEST_F(AuthorizedReadsTest, WhatIsHiddenIsRefusedAsWhatIsNotThere) {
  cluster.caller = UserCaller("alice");
  const auto get = [this](const std::string& key) {
    v1::GetEntryRequest request;
    request.set_key(key);
    return MessageOf(Ask(request)->status());
  };
  std::string hidden = get("a");
  EXPECT_EQ(hidden.replace(hidden.find("/a"), 2, "/x"), get("x"));
  v1::GetTopicRequest topic;
  topic.mutable_topic()->set_name("a");
  EXPECT_EQ(Ask(topic)->reason(), ErrorReason::TOPIC_AUTHORIZATION_FAILED);
  topic.mutable_topic()->set_name("x");
  EXPECT_EQ(Ask(topic)->reason(), ErrorReason::TOPIC_AUTHORIZATION_FAILED);
  topic.mutable_topic()->set_topic_id(
      cluster.at(1).node().committed_image()->topics().Find("a")->id.ToString());
  EXPECT_EQ(Ask(topic)->reason(), ErrorReason::UNKNOWN_TOPIC_ID);
}

TEST_F(AuthorizedReadsTest, ConfigsAreRefusedByResource) {
  cluster.caller = UserCaller("alice");
  Allow({AllowUser("alice", v1::ACL_OPERATION_ALTER_CONFIGS, v1::ACL_RESOURCE_TYPE_TOPIC, "a")});
  v1::DescribeConfigsRequest request;
  for (const std::string name : {"b-1", "a", "x"}) {
    v1::ConfigResource& resource = *request.add_resources()->mutable_resource();
    resource.set_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
    resource.set_name(name);
  }
  request.add_resources()->mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  const QueryAnswer answer = Ask(request);
  const auto& results = answer->As<v1::DescribeConfigsResponse>().results();
  ASSERT_EQ(results.size(), 4);
  EXPECT_EQ(results[0].status().reason(), "TOPIC_AUTHORIZATION_FAILED");
  EXPECT_EQ(results[1].status().reason(), "");
  EXPECT_EQ(results[2].status().reason(), "TOPIC_AUTHORIZATION_FAILED");
  EXPECT_EQ(results[3].status().reason(), "CLUSTER_AUTHORIZATION_FAILED");
}

TEST_F(AuthorizedReadsTest, OperatorsOfTheQuorumNeedARightToo) {
  v1::TransferLeadershipRequest transfer;
  transfer.set_node_id(1);
  cluster.caller = UserCaller("alice");
  EXPECT_EQ(cluster.ChangeQuorum(1, transfer)->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  Allow({AllowUser("alice", v1::ACL_OPERATION_ALTER)});
  EXPECT_NE(cluster.ChangeQuorum(1, transfer)->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  EXPECT_THAT(refusals.lines,
              ElementsAre("User:alice QuorumService/TransferLeadership ALTER cluster"));
}

TEST_F(AuthorizedReadsTest, WhoeverIsKnownFindsTheLeaderAndNobodyElseDoes) {
  const auto describe = [this](const CallerPtr& caller) {
    ErrorReason reason = ErrorReason::UNKNOWN;
    cluster.at(1).node().requests().HandleDescribeCluster(
        cluster.now, {}, {.caller = caller},
        [&reason](const absl::StatusOr<v1::DescribeClusterResponse>& response) {
          reason = GetErrorReason(response.status());
        });
    return reason;
  };
  EXPECT_EQ(describe(UserCaller("alice")), ErrorReason::UNKNOWN) << "answered";
  EXPECT_EQ(describe(nullptr), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
}

}  // namespace
}  // namespace kvorum
