// Tests authorization on the active controller, which checks requests against its planned state.

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/support/access.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

using testing::ElementsAre;

constexpr auto kTopic = v1::ACL_RESOURCE_TYPE_TOPIC;
constexpr auto kEntry = v1::ACL_RESOURCE_TYPE_ENTRY;
constexpr char kSomeId[] = "6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01";

v1::CreateTopicsRequest MakeTopics(const std::vector<std::string>& names) {
  v1::CreateTopicsRequest request;
  for (const std::string& name : names) {
    request.add_topics()->set_name(name);
  }
  return request;
}

template <typename Response>
std::vector<std::string> Reasons(const Response& response) {
  std::vector<std::string> reasons;
  for (const auto& result : response.results()) {
    reasons.push_back(result.status().code() == 0 ? "ok" : result.status().reason());
  }
  return reasons;
}

class AuthorizationTest : public ControllerFixture {
 protected:
  AuthorizationTest() {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    config.access = {Authorization::kOn, &refusals};
  }

  // Activates the controller with broker 1 unfenced and `acls` in effect.
  void Begin(const std::vector<v1::AclBinding>& acls) {
    Activate();
    caller = SuperUser();
    RegisterUnfenced(1);
    if (!acls.empty()) {
      Run(CreateAcls(acls));
    }
    caller = UserCaller("alice");
  }

  // Executes and commits `command`.
  CommandHeard Run(const Command& command) {
    const CommandHeard heard = Submit(command);
    CommitAll();
    EXPECT_EQ(heard->times, 1);
    return heard;
  }
  CommandHeard RunAs(const CallerPtr& other, const Command& command) {
    const CallerPtr before = std::exchange(caller, other);
    const CommandHeard heard = Run(command);
    caller = before;
    return heard;
  }

  template <typename Response>
  static const Response& As(const CommandHeard& heard) {
    return std::get<Response>(**heard->reply);
  }

  HeardRefusals refusals;
};

TEST_F(AuthorizationTest, RefusesWhatNobodyAllowedAndSaysWhatIsNeeded) {
  Begin({});
  const CommandHeard put = Run(Put("a"));
  EXPECT_EQ(put->reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED);
  EXPECT_THAT(MessageOf(put->status()),
              testing::StartsWith("User:alice needs WRITE on entry '/a'; "));
  EXPECT_THAT(refusals.lines, ElementsAre("User:alice EntryService/Put WRITE entry:/a"));
  EXPECT_TRUE(RunAs(SuperUser(), Put("a"))->is_ok());
  EXPECT_EQ(RunAs(nullptr, Put("a"))->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
}

TEST_F(AuthorizationTest, ARefusalWaitsForWhatItWasDecidedOn) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_WRITE, kEntry, "/a*")});
  ASSERT_TRUE(Run(Put("a"))->is_ok());
  caller = SuperUser();
  Submit(Block("User:alice"));
  caller = UserCaller("alice");
  const CommandHeard put = Submit(Put("a"));
  EXPECT_TRUE(put->is_waiting()) << "the change of rights may yet be lost";
  CommitAll();
  EXPECT_EQ(put->reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED);
}

TEST_F(AuthorizationTest, RefusedItemsAreTakenOutAndTheOthersCarriedOut) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_CREATE, kTopic, "my-*")});
  const CommandHeard made = Run(MakeTopics({"a", "my-a", "b", "my-b"}));
  ASSERT_TRUE(made->is_ok()) << made->status();
  const auto& response = As<v1::CreateTopicsResponse>(made);
  EXPECT_THAT(Reasons(response),
              ElementsAre("TOPIC_AUTHORIZATION_FAILED", "ok", "TOPIC_AUTHORIZATION_FAILED", "ok"));
  EXPECT_EQ(response.results(2).name(), "b");
  EXPECT_EQ(response.results(3).name(), "my-b");
  EXPECT_EQ(controller().latest()->topics().by_id.size(), 2u);
  const CommandHeard none = Run(MakeTopics({"a"}));
  EXPECT_THAT(Reasons(As<v1::CreateTopicsResponse>(none)),
              ElementsAre("TOPIC_AUTHORIZATION_FAILED"));
}

TEST_F(AuthorizationTest, AllOrNothingIsRefusedWithTheIndexOfTheItem) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_CREATE, kTopic, "my-*")});
  v1::CreateTopicsRequest request = MakeTopics({"my-a", "a"});
  request.set_all_or_nothing(true);
  const CommandHeard made = Run(request);
  EXPECT_EQ(made->reason(), ErrorReason::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(GetErrorFacts(made->status()).at("item_index"), "1");
  EXPECT_TRUE(controller().latest()->topics().by_id.empty());
}

TEST_F(AuthorizationTest, AnIdSaysNothingToWhomItsTopicIsHidden) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_DELETE, kTopic, "my-*"),
         AllowUser("alice", v1::ACL_OPERATION_DESCRIBE, kTopic, "seen")});
  RunAs(SuperUser(), MakeTopics({"my-a", "seen", "hidden"}));
  const auto id_of = [this](std::string_view name) {
    return controller().latest()->topics().Find(name)->id.ToString();
  };
  const std::string hidden = id_of("hidden");
  const auto erase = [this](const std::vector<std::string>& ids, bool all_or_nothing) {
    v1::DeleteTopicsRequest request;
    request.set_all_or_nothing(all_or_nothing);
    for (const std::string& id : ids) {
      request.add_topics()->set_topic_id(id);
    }
    const CommandHeard deleted = Run(request);
    EXPECT_TRUE(deleted->is_ok()) << deleted->status();
    return As<v1::DeleteTopicsResponse>(deleted);
  };
  const auto with_hidden = erase({id_of("my-a"), hidden}, true);
  std::string with_unknown = erase({id_of("my-a"), kSomeId}, true).DebugString();
  for (size_t at = 0; (at = with_unknown.find(kSomeId)) != std::string::npos;) {
    with_unknown.replace(at, hidden.size(), hidden);
  }
  EXPECT_EQ(with_hidden.DebugString(), with_unknown) << "the same words";
  EXPECT_THAT(
      Reasons(erase({id_of("my-a"), hidden, kSomeId, id_of("seen")}, false)),
      ElementsAre("ok", "UNKNOWN_TOPIC_ID", "UNKNOWN_TOPIC_ID", "TOPIC_AUTHORIZATION_FAILED"));
}

TEST_F(AuthorizationTest, ATransactionIsRefusedWithTheIndexOfItsPart) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_WRITE, kEntry, "/a*")});
  v1::CommitRequest request;
  *request.add_operations()->mutable_put_entry() = Put("a");
  *request.add_operations()->mutable_create_topics() = MakeTopics({"t"});
  CommandHeard commit = Run(request);
  EXPECT_EQ(commit->reason(), ErrorReason::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(GetErrorFacts(commit->status()).at("operation_index"), "1");
  EXPECT_TRUE(controller().latest()->entries().entries.empty());
  request.mutable_operations()->RemoveLast();
  EXPECT_TRUE(Run(request)->is_ok());
  request.add_preconditions()->mutable_entry()->set_key("a");
  request.mutable_preconditions(0)->mutable_entry()->set_version(1);
  EXPECT_EQ(Run(request)->reason(), ErrorReason::INVALID_UPDATE_VERSION) << "may be compared";
  request.add_preconditions()->mutable_broker()->set_broker_id(1);
  commit = Run(request);
  EXPECT_EQ(commit->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  EXPECT_EQ(GetErrorFacts(commit->status()).at("precondition_index"), "1");
}

TEST_F(AuthorizationTest, ARetryWhoseRightIsGoneDoesNotHearThatNothingHappened) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_WRITE, kEntry, "/a*")});
  v1::PutEntryRequest put = Put("a");
  put.mutable_options()->set_request_id(kSomeId);
  ASSERT_TRUE(Run(put)->is_ok());
  ASSERT_TRUE(Run(put)->is_ok());
  ASSERT_TRUE(RunAs(SuperUser(), Block("User:alice"))->is_ok());
  EXPECT_EQ(Run(put)->reason(), ErrorReason::OUTCOME_UNKNOWN);
  put.set_value("other");
  EXPECT_EQ(Run(put)->reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED) << "never carried out";
}

TEST_F(AuthorizationTest, ARetryThatIsRefusedTheSameItemsGetsTheFirstReply) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_CREATE, kTopic, "my-*")});
  v1::CreateTopicsRequest request = MakeTopics({"a", "my-a"});
  request.mutable_options()->set_request_id(kSomeId);
  const CommandHeard first = Run(request);
  const CommandHeard retry = Run(request);
  ASSERT_TRUE(retry->is_ok()) << retry->status();
  EXPECT_EQ(As<v1::CreateTopicsResponse>(first).ShortDebugString(),
            As<v1::CreateTopicsResponse>(retry).ShortDebugString());
  RunAs(SuperUser(), Block("User:alice"));
  EXPECT_EQ(Run(request)->reason(), ErrorReason::OUTCOME_UNKNOWN) << "my-a was made";
}

TEST_F(AuthorizationTest, OnlyWhoSeesTheClusterIsToldOfRacksAndBrokers) {
  Begin({AllowUser("alice", v1::ACL_OPERATION_CREATE, kTopic, "*")});
  const auto ask = [this](const std::string& name) {
    v1::CreateTopicsRequest request = MakeTopics({name});
    request.set_explain(true);
    request.mutable_options()->set_wait(v1::WAIT_APPLIED_BY_ALL);
    request.mutable_options()->mutable_wait_timeout();  // reports without waiting
    const CommandHeard made = Run(request);
    EXPECT_TRUE(made->is_ok()) << made->status();
    return As<v1::CreateTopicsResponse>(made);
  };
  const v1::CreateTopicsResponse less = ask("a");
  EXPECT_FALSE(less.results(0).has_explanation());
  EXPECT_EQ(less.header().propagation().brokers_size(), 0);
  v1::PutEntryRequest named = Put("a");
  named.mutable_options()->set_wait(v1::WAIT_APPLIED_BY);
  named.mutable_options()->add_wait_broker_ids(1);
  EXPECT_EQ(Run(named)->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  RunAs(SuperUser(), CreateAcls({AllowUser("alice", v1::ACL_OPERATION_DESCRIBE)}));
  const v1::CreateTopicsResponse all = ask("b");
  EXPECT_TRUE(all.results(0).has_explanation());
  EXPECT_EQ(all.header().propagation().brokers_size(), 1);
}

TEST_F(AuthorizationTest, NobodySpeaksForAnotherBroker) {
  Begin({});
  const int64_t epoch = controller().latest()->brokers().Find(BrokerId(1))->epoch.value();
  caller = BrokerCaller(2);
  EXPECT_EQ(Beat(1, epoch, Offset(0))->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  EXPECT_EQ(Hold(1, epoch, 5)->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  EXPECT_EQ(Run(Registration(1, 'z'))->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  v1::PutEntryRequest owned = Put("a");
  owned.mutable_owner()->set_broker_id(1);
  owned.mutable_owner()->set_broker_epoch(epoch);
  RunAs(SuperUser(), CreateAcls({MakeAcl("Role:broker", v1::ACL_PERMISSION_ALLOW,
                                         v1::ACL_OPERATION_WRITE, kEntry, "*")}));
  EXPECT_EQ(Run(owned)->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  // None of these requests extended the broker's session.
  RunTimersFor(config.broker_session_timeout * 3 / 4);
  controller().NoteRefusedReport(now, Heartbeat(1, epoch, Offset(0)), {.caller = caller});
  RunTimersFor(config.broker_session_timeout / 2);
  EXPECT_TRUE(IsFenced(1));
  caller = BrokerCaller(1);
  EXPECT_TRUE(Run(Registration(1, 'z'))->is_ok());
}

TEST_F(AuthorizationTest, ABlockedBrokerHoldsItsSessionNoLonger) {
  Begin({});
  const int64_t epoch = controller().latest()->brokers().Find(BrokerId(1))->epoch.value();
  caller = BrokerCaller(1);
  const auto held = Hold(1, epoch, 5);
  RunAs(SuperUser(), Block("User:broker-2"));
  EXPECT_TRUE(held->is_waiting());
  RunAs(SuperUser(), Block("User:broker-1"));
  EXPECT_TRUE(held->is_ok()) << held->status();
  EXPECT_EQ(Beat(1, epoch, Offset(0))->reason(), ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
}

TEST_F(AuthorizationTest, TheLogTellsWhatWouldBeRefusedAndEverythingIsDone) {
  config.access.authorization = Authorization::kLog;
  Begin({});
  EXPECT_TRUE(Run(Put("a"))->is_ok());
  EXPECT_TRUE(RunAs(nullptr, Put("a"))->is_ok());
  EXPECT_THAT(refusals.lines, ElementsAre("would refuse User:alice EntryService/Put WRITE entry:/a",
                                          "would refuse User:ANONYMOUS EntryService/Put  cluster"));
}

TEST_F(AuthorizationTest, WhereItIsOffNobodyIsAsked) {
  config.access.authorization = Authorization::kOff;
  Begin({});
  EXPECT_TRUE(Run(Put("a"))->is_ok());
  EXPECT_TRUE(RunAs(nullptr, Put("a"))->is_ok());
  EXPECT_TRUE(refusals.lines.empty());
}

}  // namespace
}  // namespace kvorum::controller
