// A subscriber sees only the data that its permissions allow, and only while it has them.

#include <set>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "server/base/errors.h"
#include "tests/support/access.h"
#include "tests/unit/publish/viewer_fixture.h"

namespace kvorum::publish {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

constexpr auto kTopic = v1::ACL_RESOURCE_TYPE_TOPIC;

TEST_F(StreamRightsTest, ARightToSomeEntriesIsEnoughToFollowThese) {
  PublishThings();
  PublishAcls({AllowUser("alice", v1::ACL_OPERATION_READ, kEntry, "/jobs/*")});
  Viewer narrow;
  narrow.request.mutable_filter()->add_entries()->set_prefix("jobs/");
  const SubscriptionId id = View(narrow, UserCaller("alice"));
  EXPECT_EQ(narrow.last_key, "");
  PublishPut("jobs/1");
  PublishPut("jobsite");
  TakeAllOf(narrow, id);
  EXPECT_EQ(narrow.last_key, "jobs/1");

  Viewer wide;
  wide.request.mutable_filter()->add_entries()->set_prefix("jobs");
  View(wide, UserCaller("alice"));
  EXPECT_TRUE(absl::IsPermissionDenied(wide.closed.value_or(absl::OkStatus())));
}

TEST_F(StreamRightsTest, ANodeThatIsBehindDeniesNoStream) {
  PublishThings();
  const auto reason_at = [this](Freshness freshness, Offset resume_from) {
    publisher().OnFreshness(freshness);
    Viewer viewer;
    viewer.request.mutable_filter()->add_entries()->set_prefix("jobs/");
    *viewer.request.mutable_resume_from() = MakePosition(resume_from, history.end().epoch);
    View(viewer, UserCaller("alice"));
    EXPECT_THAT(viewer.kinds, IsEmpty());
    return GetErrorReason(viewer.closed.value_or(absl::OkStatus()));
  };
  const Offset end = history.end().offset;
  EXPECT_EQ(reason_at({.stale_at = now}, end), ErrorReason::LEADER_NOT_AVAILABLE);
  EXPECT_EQ(reason_at({.is_confirmed = false}, end), ErrorReason::LEADER_NOT_AVAILABLE);
  EXPECT_EQ(reason_at({}, Offset(end.value() + 1)), ErrorReason::LEADER_NOT_AVAILABLE);
  EXPECT_EQ(reason_at({}, end), ErrorReason::ENTRY_AUTHORIZATION_FAILED);
}

TEST_F(StreamRightsTest, BrokersSeeAllAndKeysAreForThemAlone) {
  PublishThings();
  Viewer broker;
  View(broker, BrokerCaller(1));
  EXPECT_THAT(broker.kinds,
              UnorderedElementsAre("feature_level", "topic", "user_scram_credential", "entry"));
  EXPECT_EQ(broker.hello.filter_id(), 0u);
  Viewer root;
  View(root, SuperUser());
  EXPECT_THAT(root.kinds, UnorderedElementsAre("feature_level", "topic", "entry"));
  Viewer root_as_broker;
  root_as_broker.request.set_broker_id(1);
  View(root_as_broker, SuperUser());
  EXPECT_EQ(root_as_broker.kinds, broker.kinds);
  Viewer named;
  named.request.mutable_filter()->add_kinds("user_scram_credential");
  View(named, SuperUser());
  EXPECT_TRUE(named.closed.has_value() && absl::IsPermissionDenied(*named.closed));
  Viewer other;
  other.request.set_broker_id(2);
  View(other, BrokerCaller(1));
  EXPECT_TRUE(other.closed.has_value() && absl::IsPermissionDenied(*other.closed));
}

TEST_F(StreamRightsTest, ASuperUserSeesEveryKindButKeys) {
  PublishThings();
  for (const std::string& kind : SubscriptionFilter::AllKinds()) {
    Viewer viewer;
    viewer.request.mutable_filter()->add_kinds(kind);
    View(viewer, SuperUser());
    EXPECT_EQ(viewer.closed.has_value(), kind == "user_scram_credential") << kind;
  }
}

TEST_F(StreamRightsTest, OthersSeeTheKindsOfWhichTheyMaySeeAll) {
  PublishThings();
  PublishAcls({AllowUser("alice", v1::ACL_OPERATION_DESCRIBE, kTopic, "ord*"),
               AllowUser("alice", v1::ACL_OPERATION_READ, kEntry, "*")});
  Viewer whatever;
  View(whatever, UserCaller("alice"));
  EXPECT_THAT(whatever.kinds, UnorderedElementsAre("feature_level", "entry"));
  EXPECT_NE(whatever.hello.filter_id(), 0u);
  EXPECT_THAT(refusals.lines, IsEmpty()) << "nothing was asked for by name";
  Viewer topics;
  topics.request.mutable_filter()->add_kinds("topic");
  View(topics, UserCaller("alice"));
  EXPECT_EQ(ErrorReason::TOPIC_AUTHORIZATION_FAILED, GetErrorReason(*topics.closed));
  EXPECT_THAT(refusals.lines,
              ElementsAre("User:alice MetadataStreamService/Subscribe DESCRIBE topic:*"));
  Viewer orders;
  orders.request.mutable_filter()->add_topic_prefixes("orders");
  View(orders, UserCaller("alice"));
  EXPECT_THAT(orders.kinds, UnorderedElementsAre("feature_level", "topic", "entry"));
  Viewer others;
  others.request.mutable_filter()->add_topic_prefixes("or");
  View(others, UserCaller("alice"));
  EXPECT_EQ(ErrorReason::TOPIC_AUTHORIZATION_FAILED, GetErrorReason(*others.closed));
  Viewer unknown;
  unknown.request.mutable_filter()->add_topic_ids(
      Uuid::FromBytes(std::string(16, 'u'))->ToString());
  View(unknown, UserCaller("alice"));
  EXPECT_EQ(ErrorReason::TOPIC_AUTHORIZATION_FAILED, GetErrorReason(*unknown.closed));
}

TEST_F(StreamRightsTest, NothingCommittedAfterARevocationReachesTheStream) {
  PublishThings();
  Viewer ready;
  const SubscriptionId id = View(ready, BrokerCaller(1));
  Viewer busy;
  const SubscriptionId busy_id = publisher().Subscribe(now, busy.request, busy, BrokerCaller(1));
  ASSERT_TRUE(busy.outstanding);
  // Several commits are published in a row, and the image follows only after the last.
  publisher().OnCommit(history.AddRecords({AclRecord(Block("User:broker-1").acls(0))}));
  publisher().OnCommit(history.AddRecords({PutRecord("late", "v", history.end().offset)}));
  TakeAllOf(busy, busy_id);
  RunTimersFor(std::chrono::seconds(3));
  publisher().OnImage(now, history.image());
  for (Viewer* viewer : {&ready, &busy}) {
    ASSERT_TRUE(viewer->closed.has_value());
    EXPECT_TRUE(absl::IsPermissionDenied(*viewer->closed)) << *viewer->closed;
    EXPECT_EQ(viewer->last_key, "a");
  }
  EXPECT_EQ(publisher().subscription_count(), 0u);
  (void)id;
}

TEST_F(StreamRightsTest, WhoIsNotReadyHearsOfItWhenItIs) {
  PublishThings();
  Viewer viewer;
  const SubscriptionId id = publisher().Subscribe(now, viewer.request, viewer, BrokerCaller(1));
  PublishAcls({Block("User:broker-1").acls(0)});
  EXPECT_FALSE(viewer.closed.has_value()) << "a message is on its way";
  TakeAllOf(viewer, id);
  EXPECT_TRUE(viewer.closed.has_value() && absl::IsPermissionDenied(*viewer.closed));
}

TEST_F(StreamRightsTest, TheLogIsNotReadBeyondTheRightsThatAreKnown) {
  config.tail_max_bytes = 1;
  PublishThings();
  const v1::Position start = MakePosition(Offset(1), Epoch(1));
  Viewer viewer;
  *viewer.request.mutable_resume_from() = start;
  const SubscriptionId id = publisher().Subscribe(now, viewer.request, viewer, BrokerCaller(1));
  ASSERT_EQ(log.reads, 1);
  // The node has applied more than it has published.
  const CommittedUpdate revocation =
      history.AddRecords({AclRecord(Block("User:broker-1").acls(0))});
  const CommittedUpdate late = history.AddRecords({PutRecord("late", "v", history.end().offset)});
  ASSERT_TRUE(log.AnswerNext());
  TakeAllOf(viewer, id);
  EXPECT_EQ(viewer.last_key, "a");
  publisher().OnCommit(revocation);
  publisher().OnCommit(late);
  publisher().OnImage(now, history.image());
  EXPECT_EQ(viewer.last_key, "a");
  EXPECT_TRUE(viewer.closed.has_value() && absl::IsPermissionDenied(*viewer.closed));
}

TEST_F(StreamRightsTest, AFilteredLogReadShowsOnlyWhatIsPermittedNow) {
  PublishThings();
  PublishAcls({AllowUser("alice", v1::ACL_OPERATION_READ, kEntry, "/jobs/*")});
  const v1::Position granted = MakePosition(history.end().offset, history.end().epoch);
  PublishPut("jobs/1");
  PublishPut("payroll");
  Viewer first;
  first.request.mutable_filter()->add_entries()->set_prefix("jobs/");
  View(first, UserCaller("alice"));

  Viewer resumed;
  resumed.request = first.request;
  *resumed.request.mutable_resume_from() = granted;
  resumed.request.set_resume_filter_id(first.hello.filter_id());
  View(resumed, UserCaller("alice"));
  EXPECT_FALSE(resumed.is_reset);
  EXPECT_THAT(resumed.kinds, UnorderedElementsAre("entry"));
  EXPECT_EQ(resumed.last_key, "jobs/1");

  Viewer revoked;
  revoked.request = resumed.request;
  const SubscriptionId id =
      publisher().Subscribe(now, revoked.request, revoked, UserCaller("alice"));
  // The permission is revoked while the log is being read.
  PublishAcls({MakeAcl("User:alice", v1::ACL_PERMISSION_DENY, v1::ACL_OPERATION_ALL, kEntry, "*")});
  TakeAllOf(revoked, id);
  EXPECT_THAT(revoked.kinds, IsEmpty());
  EXPECT_TRUE(absl::IsPermissionDenied(revoked.closed.value_or(absl::OkStatus())));
}

TEST_F(StreamRightsTest, AChangedViewBeginsAnew) {
  PublishThings();
  Viewer viewer;
  const SubscriptionId id = View(viewer, UserCaller("alice"));
  EXPECT_THAT(viewer.kinds, UnorderedElementsAre("feature_level"));
  PublishAcls({AllowUser("bob", v1::ACL_OPERATION_READ, kEntry, "*")});
  TakeAllOf(viewer, id);
  EXPECT_FALSE(viewer.is_sent_away) << "that is no affair of alice's";
  PublishAcls({AllowUser("alice", v1::ACL_OPERATION_READ, kEntry, "*")});
  TakeAllOf(viewer, id);
  EXPECT_TRUE(viewer.is_sent_away && viewer.closed.has_value() && viewer.closed->ok());
  Viewer again;
  *again.request.mutable_resume_from() = MakePosition(history.end().offset, history.end().epoch);
  again.request.set_resume_filter_id(viewer.hello.filter_id());
  View(again, UserCaller("alice"));
  EXPECT_TRUE(again.is_reset);
  EXPECT_THAT(again.kinds, UnorderedElementsAre("feature_level", "entry"));
}

TEST_F(StreamRightsTest, TheLogTellsWhatWouldBeHidden) {
  config.access.authorization = Authorization::kLog;
  PublishThings();
  Viewer viewer;
  View(viewer, UserCaller("alice"));
  EXPECT_EQ(viewer.hello.filter_id(), 0u);
  EXPECT_THAT(refusals.lines, testing::Contains("would refuse User:alice "
                                                "MetadataStreamService/Subscribe READ entry:*"));
  Viewer nobody;
  View(nobody, nullptr);
  EXPECT_FALSE(nobody.closed.has_value());
}

}  // namespace
}  // namespace kvorum::publish
