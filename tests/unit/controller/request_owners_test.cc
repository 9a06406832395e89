// Request ids belong to principals, share a bounded table, and tell a retry that is too old
// (guarantee W3).

#include <string>

#include "server/commands/features/features_commands.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_level.h"
#include "tests/support/access.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class RequestOwnersTest : public ControllerFixture {
 protected:
  void Start() {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    Activate();
    CommitAll();
  }
  template <typename Request>
  Request WithNewId(Request request) {
    request.mutable_options()->set_request_id(Uuid::FromRandom(random_).ToString());
    return request;
  }
  static v1::PutEntryRequest Aged(v1::PutEntryRequest request, int64_t age_ms) {
    request.mutable_options()->set_first_attempt_age_ms(age_ms);
    return request;
  }
  CommandHeard Send(const std::string& user, const Command& command) {
    caller = user == "admin" ? SuperUser() : UserCaller(user);
    CommandHeard heard = Submit(command);
    CommitAll();
    return heard;
  }
  // Returns true if the command appended a batch.
  bool Executes(const std::string& user, const Command& command) {
    const size_t before = log.batches.size();
    const CommandHeard heard = Send(user, command);
    EXPECT_TRUE(heard->is_ok()) << heard->status();
    return log.batches.size() > before;
  }
  void Flood(const std::string& user, int writes) {
    for (int i = 0; i < writes; ++i) {
      ASSERT_TRUE(Executes(user, WithNewId(Put(user))));
    }
  }
  // Restarts the controller from a snapshot of the committed image.
  void RestartFromSnapshot() {
    controller().Deactivate();
    MetadataDelta delta(*MetadataImage::Empty());
    ImageCursor cursor(committed, Audience::kControllers);
    for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
      EXPECT_LE(MinMetadataLevel(record), committed->features().metadata_level());
      delta.Replay(record, committed->provenance().end_offset - 1);
    }
    const uint64_t hash = committed->StateHash();
    committed = delta.Apply(committed->provenance());
    EXPECT_EQ(committed->StateHash(), hash);
    Activate();
  }
  // Replays a downgrade to level 5 by an earlier release, which the next leader raises again.
  void ReplayOldDowngrade() {
    controller().Deactivate();
    log.Append(now, kEpoch, 1,
               std::make_shared<const std::string>(EncodeRecords(BootstrapRecords(5))));
    CommitAll();
    EXPECT_FALSE(table().HasOwners());
    Activate();
    CommitAll();
  }
  // Creates the topic `name`, and names 999 others that are `filler` plus a number.
  v1::CreateTopicsRequest ManyTopics(const std::string& name, const std::string& filler) {
    v1::CreateTopicsRequest request;
    request.add_topics()->set_name(name);
    for (int i = 0; i < 999; ++i) {
      request.add_topics()->set_name(fmt::format("{}{}", filler, i));
    }
    return WithNewId(request);
  }
  const RequestsImage& table() const { return committed->requests(); }

 private:
  Random random_{5};
};

TEST_F(RequestOwnersTest, AnIdBelongsToItsPrincipal) {
  Start();
  const auto request = WithNewId(Put("k"));
  EXPECT_TRUE(Executes("alice", request));
  EXPECT_TRUE(Executes("bob", request));
  auto other_body = request;
  other_body.set_value("other");
  EXPECT_TRUE(Executes("carol", other_body));
  RestartFromSnapshot();
  EXPECT_FALSE(Executes("alice", request));
  EXPECT_FALSE(Executes("bob", request));
  EXPECT_EQ(Send("bob", other_body)->reason(), ErrorReason::REQUEST_ID_REUSED);
}

TEST_F(RequestOwnersTest, AnIdFromBeforeTheUpgradeMatchesAnyone) {
  Start();
  const auto request = WithNewId(Put("k"));
  EXPECT_TRUE(Executes("alice", request));
  ReplayOldDowngrade();
  EXPECT_FALSE(Executes("alice", request));
  EXPECT_FALSE(Executes("bob", request));
}

TEST_F(RequestOwnersTest, AReplayedDowngradeKeepsTheIdsAndDropsTheirOwners) {
  config.requests.max_count = 10;
  Start();
  Flood("carol", 20);
  const auto request = WithNewId(Put("k"));
  EXPECT_TRUE(Executes("alice", request));
  EXPECT_TRUE(Executes("bob", request));
  ReplayOldDowngrade();
  RestartFromSnapshot();
  EXPECT_FALSE(Executes("alice", request));
}

TEST_F(RequestOwnersTest, AFullTableEvictsFromTheLargestHolder) {
  config.requests.max_count = 20;
  Start();
  const auto quiet = WithNewId(Put("k"));
  const auto noisy = WithNewId(Put("k"));
  EXPECT_TRUE(Executes("bob", quiet));
  EXPECT_TRUE(Executes("alice", noisy));
  Flood("alice", 100);
  Flood("bob", 5);
  EXPECT_EQ(table().count, 20U);
  EXPECT_FALSE(Executes("bob", quiet));
  EXPECT_TRUE(Executes("alice", noisy)) << "a retry without an age is beyond the guarantee";
}

TEST_F(RequestOwnersTest, SharesOfAnInsecureClusterArePerAddress) {
  config.requests.max_count = 5;
  Start();
  const auto send = [this](const std::string& address, const Command& command) {
    controller().HandleCommand(now, command, {.address = address}, [](const auto&) {});
    CommitAll();
  };
  const auto quiet = WithNewId(Put("k"));
  send("10.0.0.1", quiet);
  for (int i = 0; i < 20; ++i) {
    send("10.0.0.2", WithNewId(Put("k")));
  }
  const size_t batches = log.batches.size();
  send("10.0.0.3", quiet);
  EXPECT_EQ(log.batches.size(), batches) << "a retry may come from another address";
}

TEST_F(RequestOwnersTest, LargeRepliesEvictOnlyTheirOwn) {
  config.requests.max_bytes = 1 << 20;
  Start();
  RegisterUnfenced(1);
  const auto quiet = WithNewId(Put("k"));
  EXPECT_TRUE(Executes("bob", quiet));
  Flood("bob", 30);
  for (int i = 0; i < 8; ++i) {
    EXPECT_TRUE(Executes("alice", ManyTopics(fmt::format("t{}", i), std::string(200, '?'))));
    EXPECT_LE(table().bytes, config.requests.max_bytes);
  }
  EXPECT_LT(table().count, 39U);
  EXPECT_FALSE(Executes("bob", quiet));
}

TEST_F(RequestOwnersTest, UnauthorizedItemsTakeAlmostNoSpace) {
  config.access.authorization = Authorization::kOn;
  Start();
  caller = SuperUser();
  RegisterUnfenced(1);
  const auto allow = [this](const std::string& pattern) {
    v1::CreateAclsRequest grant;
    *grant.add_acls() =
        AllowUser("alice", v1::ACL_OPERATION_ALL, v1::ACL_RESOURCE_TYPE_TOPIC, pattern);
    EXPECT_TRUE(Executes("admin", grant));
  };
  allow("a-*");
  const auto request = ManyTopics("a-1", std::string(200, 'x'));
  const auto create = [&] {
    return std::get<v1::CreateTopicsResponse>(Send("alice", request)->reply->value());
  };
  const v1::CreateTopicsResponse first = create();
  ASSERT_EQ(first.results(0).status().code(), 0) << first.results(0).status().message();
  EXPECT_GT(first.ByteSizeLong(), 300'000U);
  EXPECT_LT(table().bytes, 10'000U);
  EXPECT_TRUE(create().SerializeAsString() == first.SerializeAsString());

  allow("x*");
  const v1::CreateTopicsResponse::Result last = create().results(999);
  EXPECT_EQ(last.name(), first.results(999).name());
  EXPECT_EQ(last.status().reason(), "TOPIC_AUTHORIZATION_FAILED");
}

TEST_F(RequestOwnersTest, ARetryOlderThanTheRetentionIsUnknown) {
  Start();
  const auto request = WithNewId(Put("k"));
  const CommandHeard late = Send("bob", Aged(request, config.requests.max_age_ms));
  EXPECT_EQ(late->reason(), ErrorReason::OUTCOME_UNKNOWN);
  EXPECT_EQ(GetErrorFacts(late->status())["retry"], "no");
  EXPECT_EQ(Send("bob", Aged(request, -1))->reason(), ErrorReason::INVALID_REQUEST);
  EXPECT_TRUE(Executes("bob", Aged(request, 60'000)));
  EXPECT_FALSE(Executes("bob", Aged(request, config.requests.max_age_ms))) << "it is still known";
}

TEST_F(RequestOwnersTest, AnEvictedRetryIsUnknown) {
  config.requests.max_count = 10;
  Start();
  const auto request = WithNewId(Put("k"));
  EXPECT_TRUE(Executes("alice", request));
  now.wall_ms += 1'000;
  Flood("alice", 30);
  now.wall_ms += 5'000;
  RestartFromSnapshot();
  EXPECT_EQ(Send("alice", Aged(request, 6'000))->reason(), ErrorReason::OUTCOME_UNKNOWN);
  EXPECT_TRUE(Executes("alice", Aged(WithNewId(Put("k")), 1'000))) << "newer than any eviction";
}

TEST_F(RequestOwnersTest, EvictionsOfOnePrincipalDoNotRefuseTheRetriesOfAnother) {
  config.requests.max_count = 10;
  Start();
  Flood("alice", 30);
  EXPECT_TRUE(Executes("bob", Aged(WithNewId(Put("k")), 5'000)));
}

TEST_F(RequestOwnersTest, NothingRemainsOfAHolderAfterTheRetention) {
  config.requests = {.max_count = 4, .max_age_ms = 10'000};
  Start();
  for (int i = 0; i < 10; ++i) {
    Flood(fmt::format("user-{}", i), 3);
  }
  RunTimersFor(std::chrono::seconds(12));
  CommitAll();
  EXPECT_TRUE(table().holders.empty());
  EXPECT_EQ(table().bytes, 0U);
  EXPECT_EQ(table().state_hash, 0U);
}

TEST_F(RequestOwnersTest, AFullTableEvictsInBatches) {
  config.requests.max_count = 4'096;
  Start();
  caller = UserCaller("alice");
  for (int i = 0; i < 4'096 + 100; ++i) {
    Submit(WithNewId(Put("k")));
  }
  int evictions = 0;
  for (const FakeLogAppender::Batch& batch : log.batches) {
    for (const v1::MetadataRecord& record : batch.records) {
      evictions += record.has_expire_requests() ? 1 : 0;
    }
  }
  EXPECT_EQ(evictions, 20);
  EXPECT_EQ(controller().latest()->requests().count, 4'096U);
}

}  // namespace
}  // namespace kvorum::controller
