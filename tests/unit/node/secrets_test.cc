// SCRAM credentials and potentially secret configs must reach only brokers. These tests search
// every byte that an administrator or a user receives from a node that holds them.
#include "tests/support/secrets.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/publish/update_publisher.h"
#include "tests/support/access.h"
#include "tests/support/requests.h"
#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

// A log that must not be read. Filtered streams and new subscribers are never served from the log.
class UnreadLog : public publish::CommittedLog {
 public:
  void ReadCommitted(OffsetAndEpoch, size_t, ReadDone) override { FAIL() << "a read"; }
  void ConfirmCommittedEnd(EndDone) override { FAIL() << "a question to the leader"; }
};

// Stores everything that a stream delivers.
class Listener : public publish::SubscriberSink {
 public:
  void Deliver(const publish::Delivery& delivery) override {
    for (const publish::SharedBytes& piece : delivery) {
      heard += *piece;
    }
    outstanding = true;
  }
  void Close(absl::Status status) override { heard += status.ToString(); }

  std::string heard;
  bool outstanding = false;
};

class SecretsTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(cluster.StartWithRights(refusals, SuperUser()));
    // Grants every operation except CLUSTER_ACTION, which would make the caller a broker.
    std::vector<v1::AclBinding> rights;
    for (const auto operation :
         {v1::ACL_OPERATION_CREATE, v1::ACL_OPERATION_DELETE, v1::ACL_OPERATION_ALTER,
          v1::ACL_OPERATION_DESCRIBE, v1::ACL_OPERATION_ALTER_CONFIGS,
          v1::ACL_OPERATION_DESCRIBE_CONFIGS}) {
      rights.push_back(AllowUser("admin", operation));
    }
    for (const auto type :
         {v1::ACL_RESOURCE_TYPE_TOPIC, v1::ACL_RESOURCE_TYPE_GROUP, v1::ACL_RESOURCE_TYPE_ENTRY}) {
      rights.push_back(AllowUser("admin", v1::ACL_OPERATION_ALL, type, "*"));
    }
    for (const controller::Command& command : std::vector<controller::Command>{
             SetKeysOf("bob"), SetSecretConfig("ssl.keystore.password"), CreateAcls(rights)}) {
      ASSERT_TRUE(Tell(command)->is_ok());
    }
  }

  // Records everything that a caller sees of a response, including errors and their details.
  template <typename T>
  void Hear(const absl::StatusOr<T>& reply) {
    ++answers;
    if (!reply.ok()) {
      heard += reply.status().ToString();
    } else if constexpr (requires { reply->SerializeAsString(); }) {
      heard += reply->SerializeAsString();
    } else {
      std::visit([this](const auto& response) { heard += response.SerializeAsString(); }, *reply);
    }
  }
  CommandAnswer Tell(const controller::Command& command) {
    const CommandAnswer answer = cluster.Submit(1, command);
    cluster.at(1).node().EndTurn(cluster.now);
    cluster.Settle();
    EXPECT_FALSE(answer->is_waiting());
    Hear(*answer->reply);
    return answer;
  }
  void Ask(const controller::Query& query) {
    const QueryAnswer answer = cluster.Query(1, query);
    cluster.at(1).node().EndTurn(cluster.now);
    cluster.Settle();
    ASSERT_FALSE(answer->is_waiting());
    Hear(*answer->reply);
  }

  template <size_t... I>
  void AskAllKinds(std::index_sequence<I...>) {
    (Ask(std::variant_alternative_t<I, controller::Query>()), ...);
  }
  void AskEverything() {
    AskAllKinds(std::make_index_sequence<std::variant_size_v<controller::Query>>());
    v1::DescribeConfigsRequest configs;
    configs.add_resources()->mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    Ask(configs);
    v1::DescribeUserScramCredentialsRequest credentials;
    credentials.add_users("bob");
    Ask(credentials);
    v1::ListCommitsRequest commits;
    auto answer = std::make_shared<Answer<v1::ListCommitsResponse>>();
    cluster.at(1).node().requests().HandleListCommits(cluster.now, commits,
                                                      {.caller = cluster.caller}, Into(answer));
    cluster.Settle();
    ASSERT_FALSE(answer->is_waiting());
    Hear(*answer->reply);
  }
  // Sends invalid requests, because error messages often quote their input.
  void SendMistakes() {
    v1::AlterUserScramCredentialsRequest keys = SetKeysOf("eve");
    keys.mutable_upsertions(0)->mutable_stored_key()->push_back('x');
    Tell(keys);
    keys = SetKeysOf("eve");
    keys.mutable_upsertions(0)->set_iterations(1);
    Tell(keys);
    keys = SetKeysOf("eve");
    *keys.add_upsertions() = keys.upsertions(0);
    Tell(keys);
    v1::AlterConfigsRequest config = SetSecretConfig("ssl.key.password");
    auto& operation = *config.mutable_resources(0)->mutable_operations(0);
    operation.set_operation(v1::CONFIG_OPERATION_APPEND);
    Tell(config);
    operation.set_operation(v1::CONFIG_OPERATION_SET);
    operation.mutable_value()->append(40'000, 'x');
    Tell(config);
    config = SetSecretConfig("ssl.key.password");
    config.mutable_resources(0)->mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
    config.mutable_resources(0)->mutable_resource()->set_name("t");
    Tell(config);
    v1::CommitRequest commit;
    *commit.add_operations()->mutable_alter_configs() = SetSecretConfig("ssl.key.password");
    *commit.add_operations()->mutable_alter_user_scram_credentials() = keys;
    Tell(commit);
    v1::AlterConfigsRequest first = SetSecretConfig("ssl.key.password");
    first.mutable_options()->set_request_id("6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01");
    Tell(first);
    Tell(first);
    first.mutable_resources(0)->mutable_operations(0)->mutable_value()->push_back('x');
    Tell(first);
  }

  // Returns the stream's output for its snapshot and for the commits that follow.
  std::pair<std::string, std::string> ListenAs(const CallerPtr& caller) {
    UnreadLog log;
    publish::UpdatePublisher publisher({.access = cluster.base_config.controller.access,
                                        .cluster_id = kTestCluster,
                                        .generation = kTestGeneration,
                                        .node_id = NodeId(1)},
                                       log);
    size_t published = 0;
    const auto publish = [&] {
      for (; published < cluster.at(1).commits.size(); ++published) {
        publisher.OnCommit(cluster.at(1).commits[published]);
      }
      publisher.OnImage(cluster.now.now, cluster.at(1).node().committed_image());
    };
    Listener listener;
    publish();
    const publish::SubscriptionId id = publisher.Subscribe(cluster.now.now, {}, listener, caller);
    const auto take_all = [&] {
      while (std::exchange(listener.outstanding, false)) {
        publisher.OnReady(cluster.now.now, id);
      }
      return std::exchange(listener.heard, "");
    };
    const std::string snapshot = take_all();
    const std::string suffix = std::to_string(published);
    v1::PutEntryRequest put;
    put.set_key("told-to-all");
    for (const controller::Command& command : std::vector<controller::Command>{
             SetKeysOf("bob-" + suffix), SetSecretConfig("ssl.key." + suffix), put}) {
      EXPECT_TRUE(Tell(command)->is_ok());
    }
    publish();
    const std::string commits = take_all();
    publisher.OnClosed(id);
    return {snapshot, commits};
  }

  TestCluster cluster{1};
  HeardRefusals refusals;
  std::string heard;
  int answers = 0;
};

TEST_F(SecretsTest, NoAnswerErrorOrLineHasOne) {
  for (const CallerPtr& caller : {SuperUser(), UserCaller("admin"), UserCaller("alice")}) {
    cluster.caller = caller;
    SendMistakes();
    AskEverything();
  }
  EXPECT_GT(answers, 80);
  EXPECT_EQ(FindSecret(heard), "");
  EXPECT_NE(heard.find("ssl.keystore.password"), std::string::npos) << "its name is no secret";
  for (const auto& lines : {cluster.at(1).audited, refusals.lines}) {
    EXPECT_FALSE(lines.empty());
    for (const std::string& line : lines) {
      EXPECT_EQ(FindSecret(line), "") << line;
    }
  }
}

TEST_F(SecretsTest, StreamsBringThemToBrokersAlone) {
  const auto [known, news] = ListenAs(BrokerCaller(1));
  EXPECT_NE(FindSecret(known), "");
  EXPECT_NE(FindSecret(news), "");
  for (const CallerPtr& caller : {SuperUser(), UserCaller("admin"), UserCaller("alice")}) {
    const auto [snapshot, commits] = ListenAs(caller);
    EXPECT_FALSE(snapshot.empty());
    EXPECT_EQ(commits.find("told-to-all") != std::string::npos, caller->principal != "User:alice");
    EXPECT_EQ(FindSecret(snapshot), "") << caller->principal;
    EXPECT_EQ(FindSecret(commits), "") << caller->principal;
  }
}

}  // namespace
}  // namespace kvorum
