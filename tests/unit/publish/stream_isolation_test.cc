// A subscriber can neither exhaust shared resources nor learn about data that it may not read.

#include <deque>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/publish/viewer_fixture.h"

namespace kvorum::publish {
namespace {

using testing::HasSubstr;
using testing::Not;

v1::SubscribeRequest Watch(const std::string& prefix) {
  v1::SubscribeRequest request;
  request.mutable_filter()->add_kinds("entry");
  request.mutable_filter()->add_entries()->set_prefix(prefix);
  return request;
}

v1::AclBinding MayRead(const std::string& user, const std::string& name = "*") {
  return AllowUser(user, v1::ACL_OPERATION_READ, kEntry, name);
}

class StreamIsolationTest : public StreamRightsTest {
 protected:
  struct Stream : Viewer {
    SubscriptionId id;

    ErrorReason reason() const { return GetErrorReason(closed.value_or(absl::OkStatus())); }
  };

  StreamIsolationTest() { config.budgets = &budgets_; }

  void Start() {
    PublishThings();
    PublishAcls({MayRead("alice"), MayRead("bob")});
  }
  Stream& OpenUnread(const CallerPtr& caller, const v1::SubscribeRequest& request = {},
                     const std::string& address = "") {
    Stream& stream = streams.emplace_back();
    stream.request = request;
    stream.id = publisher().Subscribe(now, request, stream, caller, address);
    return stream;
  }
  Stream& Open(const CallerPtr& caller, const v1::SubscribeRequest& request = {}) {
    Stream& stream = OpenUnread(caller, request);
    TakeAllOf(stream, stream.id);
    return stream;
  }
  // Reads all streams and runs the due timers, until nothing more happens.
  void ReadAll() {
    for (bool is_busy = true; is_busy;) {
      RunTimersFor(Duration::zero());
      is_busy = log.AnswerNext();
      for (Stream& stream : streams) {
        is_busy |= stream.outstanding;
        TakeAllOf(stream, stream.id);
      }
    }
  }
  void PublishLargeEntries() { Publish(history.AddPuts(20, 50'000)); }
  v1::Position End() const { return MakePosition(history.end().offset, history.end().epoch); }
  static v1::SubscribeRequest Resume(const v1::Position& from) {
    v1::SubscribeRequest request = Watch("");
    request.set_resume_filter_id((*SubscriptionFilter::Parse(request))->id());
    *request.mutable_resume_from() = from;
    return request;
  }
  // Commits an entry that exists only between two commits.
  void PublishPassingSecret() {
    PublishPut("secret");
    v1::MetadataRecord removal;
    removal.mutable_remove_entry()->set_key("secret");
    Publish(history.AddRecords({removal}));
  }
  Amount Used(const std::string& resource) const {
    for (const BudgetUsage& usage : budgets_.Report()) {
      if (usage.resource == resource) {
        return usage.used;
      }
    }
    ADD_FAILURE() << "no budget for " << resource;
    return {};
  }

  std::deque<Stream> streams;

 private:
  BudgetRegistry budgets_;
};

// --- limits ---

TEST_F(StreamIsolationTest, OneUserGetsAllSubscriptionsButKeepsNobodyOut) {
  config.max_subscriptions = 40;
  Start();
  PublishAcls({AllowUser("proxy", v1::ACL_OPERATION_CLUSTER_ACTION, v1::ACL_RESOURCE_TYPE_CLUSTER,
                         "kafka-cluster")});
  for (int i = 0; i < 40; ++i) {
    ASSERT_FALSE(Open(UserCaller("nobody")).closed.has_value());
  }
  EXPECT_EQ(Open(UserCaller("nobody")).reason(), ErrorReason::CLASS_SHED);
  EXPECT_FALSE(Open(UserCaller("bob")).closed.has_value());
  for (int i = 0; i < 20; ++i) {
    Open(UserCaller(fmt::format("user-{}", i)));
  }
  EXPECT_EQ(streams.back().reason(), ErrorReason::CLASS_SHED);
  for (const CallerPtr& reserved : {BrokerCaller(1), SuperUser(), UserCaller("proxy")}) {
    EXPECT_FALSE(Open(reserved).closed.has_value()) << reserved->principal;
  }
  EXPECT_EQ(Open(UserCaller("nobody"), Watch("")).reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED)
      << "authorization comes before the limit";
}

TEST_F(StreamIsolationTest, AnInsecureClusterHasSharesPerAddress) {
  config.access = {};
  config.max_subscriptions = 8;
  PublishThings();
  for (int i = 0; i < 9; ++i) {
    OpenUnread(nullptr, {}, "10.0.0.1");
  }
  EXPECT_EQ(streams.back().reason(), ErrorReason::CLASS_SHED);
  EXPECT_FALSE(OpenUnread(nullptr, {}, "10.0.0.2").closed.has_value());
  v1::SubscribeRequest broker;
  broker.set_broker_id(1);
  EXPECT_FALSE(OpenUnread(nullptr, broker, "10.0.0.1").closed.has_value());
}

TEST_F(StreamIsolationTest, OneUserGetsAllFiltersButKeepsNobodyOut) {
  config.max_subscriptions = 16;  // also limits the filters of entries
  Start();
  for (int i = 0; i < 16; ++i) {
    ASSERT_FALSE(Open(UserCaller("alice"), Watch(fmt::format("job{}", i))).closed.has_value());
  }
  EXPECT_EQ(Open(UserCaller("alice"), Watch("more")).reason(), ErrorReason::CLASS_SHED);
  EXPECT_FALSE(Open(UserCaller("bob"), Watch("b")).closed.has_value());
  EXPECT_FALSE(Open(SuperUser()).closed.has_value());
  for (size_t i = 0; i < 3; ++i) {
    publisher().OnClosed(streams[i].id);
  }
  EXPECT_FALSE(Open(UserCaller("alice"), Watch("more")).closed.has_value())
      << "the ring of a cancelled stream gives way";
}

TEST_F(StreamIsolationTest, FiltersAreLimitedInLengthAndInTotalBytes) {
  Start();
  v1::SubscribeRequest request;
  request.mutable_filter()->add_kinds("feature_level");
  request.mutable_filter()->add_topic_names(std::string(250, 't'));
  EXPECT_EQ(Open(UserCaller("nobody"), request).reason(), ErrorReason::INVALID_REQUEST);
  request.mutable_filter()->clear_topic_names();
  for (int i = 0; i < 1'000; ++i) {
    request.mutable_filter()->add_topic_names(fmt::format("{:t<249}", i));
  }
  while (!Open(UserCaller("nobody"), request).closed.has_value()) {
    ASSERT_LT(streams.size(), 200U);
  }
  EXPECT_EQ(streams.back().reason(), ErrorReason::CLASS_SHED);
  EXPECT_GT(Used("filters").bytes, 249'000U);
}

TEST_F(StreamIsolationTest, UnreadStreamsWaitForMemoryAndDelayNobodyElse) {
  config.buffer_max_bytes = 16 << 20;
  Start();
  PublishLargeEntries();
  Stream& caught_up = Open(UserCaller("alice"), Watch("marker"));
  size_t started = 0;
  for (int i = 0; i < 120; ++i) {
    started += OpenUnread(UserCaller("alice"), Watch("")).outstanding ? 1 : 0;
  }
  EXPECT_LT(started, 80U);
  EXPECT_LE(Used("stream_buffers").bytes, config.buffer_max_bytes * 9 / 8);
  EXPECT_EQ(Open(UserCaller("bob"), Watch("")).entries, 21);
  EXPECT_EQ(Open(BrokerCaller(1)).entries, 21);
  PublishPut("marker");
  EXPECT_EQ(caught_up.last_key, "marker") << "a small message needs no share";

  ReadAll();
  for (size_t i = 1; i < streams.size(); ++i) {
    EXPECT_EQ(streams[i].entries, 22);
  }
  EXPECT_EQ(Used("stream_buffers").bytes, 0U);
}

TEST_F(StreamIsolationTest, PausedWatchesOfOneValueAreChargedOnceToAnOwnerThatHoldsIt) {
  config.buffer_max_bytes = 4 << 20;
  Start();
  Stream& reader = Open(UserCaller("alice"), Watch(""));
  for (int i = 0; i < 100; ++i) {
    Open(UserCaller("bob"), Watch(""));
  }
  Publish(history.AddPuts(1, 500'000));
  for (const Stream& stream : streams) {
    EXPECT_TRUE(stream.outstanding);
  }
  TakeAllOf(reader, reader.id);
  EXPECT_GE(Used("stream_buffers").bytes, 500'000U);
  EXPECT_LT(Used("stream_buffers").bytes, 600'000U);
  for (const BudgetUsage& usage : config.budgets->Report()) {
    if (usage.resource == "stream_buffers") {
      EXPECT_EQ(usage.largest.at(0).owner, "User:bob");
    }
  }
  ReadAll();
  EXPECT_EQ(Used("stream_buffers").bytes, 0U);
}

TEST_F(StreamIsolationTest, ASmallNewWatchBeginsWhilePausedOnesFillItsOwnersShare) {
  config.buffer_max_bytes = 2 << 20;
  Start();
  PublishPut("marker");
  PublishLargeEntries();
  for (int i = 0; i < 20; ++i) {
    OpenUnread(UserCaller("alice"), Watch(""));
  }
  ASSERT_FALSE(streams.back().outstanding) << "the share is not full";
  EXPECT_EQ(Open(UserCaller("alice"), Watch("marker")).entries, 1);
}

TEST_F(StreamIsolationTest, StalledAndWaitingStreamsEndButOneThatIsReadDoesNot) {
  config.buffer_max_bytes = 2 << 20;
  Start();
  PublishLargeEntries();
  Stream& reader = Open(UserCaller("alice"), Watch(""));
  for (int i = 0; i < 20; ++i) {
    OpenUnread(UserCaller("alice"), Watch(""));
  }
  for (int second = 0; second < 100; ++second) {
    RunTimersFor(std::chrono::seconds(1));
    TakeAllOf(reader, reader.id);
  }
  EXPECT_FALSE(reader.closed.has_value());
  for (size_t i = 1; i < streams.size(); ++i) {
    EXPECT_EQ(streams[i].reason(), ErrorReason::CLASS_SHED);
  }
  EXPECT_EQ(Used("subscriptions").count, 1U);
  EXPECT_EQ(Used("stream_buffers").bytes, 0U);
}

TEST_F(StreamIsolationTest, OverlappingFiltersShareABoundAndLoseNothing) {
  config.filtered_total_max_bytes = 2 << 20;
  Start();
  for (int i = 0; i < 8; ++i) {
    v1::SubscribeRequest request = Watch("key");
    request.mutable_filter()->add_entries()->set_prefix(fmt::format("other{}", i));
    Open(UserCaller("alice"), request);
  }
  PublishLargeEntries();
  EXPECT_LE(Used("filtered_commits").bytes, config.filtered_total_max_bytes);
  ReadAll();
  EXPECT_GT(log.reads, 0);
  for (const Stream& stream : streams) {
    EXPECT_EQ(stream.entries, 20);
    EXPECT_FALSE(stream.is_reset);
  }
}

// --- changes of ACLs ---

TEST_F(StreamIsolationTest, AnAclChangeChecksOnlyTheStreamsOfItsPrincipal) {
  Start();
  for (int i = 0; i < 50; ++i) {
    Open(UserCaller("alice"), Watch(""));
  }
  Open(UserCaller("bob"), Watch(""));
  const int64_t before = publisher().permission_checks();
  PublishAcls({MayRead("somebody")});
  PublishAcls({MayRead("bob", "/more")});
  ReadAll();
  EXPECT_EQ(publisher().permission_checks() - before, 1);
}

TEST_F(StreamIsolationTest, TheChecksOfOnePrincipalDelayNoOtherStream) {
  Start();
  for (int i = 0; i < 50; ++i) {
    Open(UserCaller("alice"), Watch(""));
  }
  const Stream& bob = Open(UserCaller("bob"), Watch(""));
  const Stream& broker = Open(BrokerCaller(1));
  const int64_t before = publisher().permission_checks();
  Publish(history.AddRecords({AclRecord(MayRead("*", "/public")),
                              AclRecord(MakeAcl("User:alice", v1::ACL_PERMISSION_DENY,
                                                v1::ACL_OPERATION_ALL, kEntry, "*")),
                              PutRecord("late", "v", history.end().offset + 2)}));
  EXPECT_LE(publisher().permission_checks() - before, 10);
  EXPECT_EQ(bob.last_key, "late");
  EXPECT_EQ(broker.last_key, "late");
  ReadAll();
  for (size_t i = 0; i < 50; ++i) {
    EXPECT_EQ(streams[i].reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED);
    EXPECT_EQ(streams[i].last_key, "a");
  }
}

TEST_F(StreamIsolationTest, ARemovedAclAndABlockEndTheStreamsOfTheirPrincipals) {
  PublishThings();
  const v1::MetadataRecord grant = AclRecord(MayRead("alice"));
  Publish(history.AddRecords({grant}));
  const Stream& alice = Open(UserCaller("alice"), Watch(""));
  const Stream& nobody = Open(UserCaller("nobody"));
  std::vector<v1::MetadataRecord> records(2);
  records[0].mutable_remove_access_control_entry()->set_id(grant.access_control_entry().id());
  records[1].mutable_block()->set_principal("User:nobody");
  Publish(history.AddRecords(records));
  EXPECT_TRUE(absl::IsPermissionDenied(alice.closed.value_or(absl::OkStatus())));
  EXPECT_TRUE(absl::IsPermissionDenied(nobody.closed.value_or(absl::OkStatus())));
}

// --- leaks ---

TEST_F(StreamIsolationTest, AStreamDoesNotResumeFromBeforeTheGrant) {
  Start();
  Open(UserCaller("alice"), Watch(""));
  const v1::Position before = End();
  PublishPassingSecret();
  PublishAcls({MayRead("carol")});
  const Stream& carol = Open(UserCaller("carol"), Resume(before));
  EXPECT_TRUE(carol.is_reset);
  EXPECT_EQ(carol.last_key, "a");
  for (const CallerPtr& entitled : {UserCaller("bob"), SuperUser(), BrokerCaller(1)}) {
    EXPECT_EQ(Open(entitled, Resume(before)).last_key, "secret") << entitled->principal;
  }
  EXPECT_FALSE(Open(UserCaller("carol"), Resume(End())).is_reset);
}

TEST_F(StreamIsolationTest, TheRemovalOfADenyIsAGrant) {
  Start();
  const v1::MetadataRecord deny =
      AclRecord(MakeAcl("User:bob", v1::ACL_PERMISSION_DENY, v1::ACL_OPERATION_READ, kEntry, "*"));
  const v1::Position before = End();
  Publish(history.AddRecords({deny}));
  PublishPassingSecret();
  v1::MetadataRecord removal;
  removal.mutable_remove_access_control_entry()->set_id(deny.access_control_entry().id());
  Publish(history.AddRecords({removal}));
  EXPECT_EQ(Open(UserCaller("bob"), Resume(before)).last_key, "a");
  EXPECT_EQ(Open(UserCaller("alice"), Resume(before)).last_key, "secret");
}

TEST_F(StreamIsolationTest, AfterARestartTheLogShowsWhoWasGrantedLater) {
  config.log_read_bytes = 1;
  history.AddControl();
  history.AddRecords({AclRecord(MayRead("alice"))});
  const v1::Position before = End();
  history.AddRecords({PutRecord("secret", "v", history.end().offset)});
  history.AddRecords({AclRecord(MayRead("carol"))});
  publisher().OnImage(now, history.image());
  EXPECT_TRUE(Open(UserCaller("carol"), Resume(before)).is_reset);
  const Stream& alice = Open(UserCaller("alice"), Resume(before));
  EXPECT_FALSE(alice.is_reset);
  EXPECT_EQ(alice.last_key, "secret");
}

TEST_F(StreamIsolationTest, AHiddenTopicIdIsRefusedLikeAnUnknownOne) {
  Start();
  std::vector<std::string> refusals_seen;
  for (const char byte : {'t', 'u'}) {
    v1::SubscribeRequest request;
    request.mutable_filter()->add_topic_ids(Uuid::FromBytes(std::string(16, byte))->ToString());
    refusals_seen.push_back(Open(UserCaller("nobody"), request).closed.value().ToString());
  }
  EXPECT_EQ(refusals_seen[0], refusals_seen[1]);
  EXPECT_THAT(refusals_seen[0], Not(HasSubstr("orders")));
}

}  // namespace
}  // namespace kvorum::publish
