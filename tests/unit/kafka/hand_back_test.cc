// Handing a cluster back to KRaft, metadata rule C13.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/controller/controller_fixture.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum::controller {
namespace {

using ::testing::HasSubstr;

class HandBackTest : public ControllerFixture {
 protected:
  void SetUp() override {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    overrides_.set_allow_empty_cluster(true);
    log.voters = {KafkaController(9001), KafkaController(9002)};
    Activate();
    Submit(EnableKafka());
    Submit(AsKafkaBroker(Registration(1)));
    CommitAll();
    broker_epoch_ = committed->brokers().Find(BrokerId(1))->epoch.value();
    Beat(1, broker_epoch_, committed->provenance().end_offset);
    CommitAll();
  }

  static v1::KafkaVoter Voter(int32_t id, const std::string& directory_id) {
    v1::KafkaVoter voter = *KafkaController(id).kafka;
    voter.set_directory_id(directory_id);
    return voter;
  }
  // Makes this a cluster that was taken over from a quorum with these directory ids.
  void SetKraftVoters(const std::string& directory_id) {
    controller().Deactivate();
    v1::MetadataRecord record;
    *record.mutable_kafka_cluster() = *committed->kafka().cluster;
    for (const int32_t id : {9001, 9002}) {
      *record.mutable_kafka_cluster()->add_kraft_voters() = Voter(id, directory_id);
    }
    MetadataDelta delta(*committed);
    delta.Replay(record, committed->provenance().end_offset - 1);
    committed = delta.Apply(committed->provenance());
    Activate();
  }
  absl::Status HandBack(const std::vector<v1::KafkaVoter>& voters) {
    v1::HandBackRequest request;
    *request.mutable_overrides() = overrides_;
    request.mutable_voters()->Add(voters.begin(), voters.end());
    const CommandHeard heard = Submit(request);
    CommitAll();
    return heard->status();
  }

  const std::string old_id_ = std::string(16, 'o');
  const std::string new_id_ = std::string(16, 'n');
  int64_t broker_epoch_ = 0;
  v1::HandBackOverrides overrides_;
};

TEST_F(HandBackTest, NothingIsWrittenAfterTheFinalRecord) {
  SetKraftVoters(old_id_);
  ASSERT_TRUE(HandBack({Voter(9001, ""), Voter(9002, "")}).ok());
  const Offset end = log.log_end_offset();
  EXPECT_EQ(committed->kafka().cluster->final_offset(), end.value());
  EXPECT_THAT(Submit(Put("key"))->status(), HasReason(ErrorReason::NOT_CONTROLLER));
  EXPECT_THAT(Beat(1, broker_epoch_, end)->status(), HasReason(ErrorReason::NOT_CONTROLLER));
  RunTimersFor(std::chrono::minutes(10));
  controller().Deactivate();
  log.voters[1] = KafkaController(9002, 9094);
  Activate();
  RunTimersFor(std::chrono::minutes(10));
  EXPECT_EQ(log.log_end_offset(), end);
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(HandBackTest, DynamicQuorumGetsTheCurrentDirectoryIds) {
  SetKraftVoters(old_id_);
  ASSERT_TRUE(HandBack({Voter(9001, new_id_), Voter(9002, "")}).ok());
  EXPECT_EQ(committed->kafka().cluster->kraft_voters(0).directory_id(), new_id_);
  EXPECT_EQ(committed->kafka().cluster->kraft_voters(1).directory_id(), old_id_);
}

TEST_F(HandBackTest, UsesDirectoryIdsThatTheLogDoesNotHoldYet) {
  SetKraftVoters(old_id_);
  const Uuid replaced{{1}};
  const Uuid added{{2}};
  log.voters[1].profile = {.directory_id = replaced};
  log.voters.emplace_back(KafkaController(9003)).profile = {.directory_id = added};
  ASSERT_EQ(MessageOf(HandBack({Voter(9001, ""), Voter(9002, ""), Voter(9003, "")})), "");
  EXPECT_EQ(committed->kafka().cluster->kraft_voters(0).directory_id(), old_id_);
  EXPECT_EQ(committed->kafka().cluster->kraft_voters(1).directory_id(), replaced.ToBytes());
  EXPECT_EQ(committed->kafka().cluster->kraft_voters(2).directory_id(), added.ToBytes());
}

TEST_F(HandBackTest, EachRiskToTheBrokersNeedsItsOwnOverride) {
  SetKraftVoters(old_id_);
  const auto refusal = [this] { return MessageOf(HandBack({Voter(9001, ""), Voter(9002, "")})); };
  overrides_.Clear();
  controller().NoteRefusal(now, BrokerId(7), InvalidRequest("foreign"));
  EXPECT_THAT(refusal(), HasSubstr("--stopped-brokers 7"));
  overrides_.add_stopped_brokers(7);
  EXPECT_THAT(refusal(), HasSubstr("--allow-empty-cluster"));
  v1::CreateTopicsRequest create;
  create.add_topics()->set_name("orders");
  create.mutable_topics(0)->set_partition_count(1);
  Submit(create);
  EXPECT_THAT(refusal(), HasSubstr("do not follow this leader: 1"));
  Beat(1, broker_epoch_, committed->provenance().end_offset);
  EXPECT_THAT(refusal(), HasSubstr("in the last 10 seconds: 7"));
  overrides_.add_stopped_brokers(1);
  EXPECT_THAT(refusal(), HasSubstr("in the last 10 seconds: 1,7"));
  RunTimersFor(std::chrono::seconds(11));
  EXPECT_EQ(refusal(), "");
}

TEST_F(HandBackTest, StaticQuorumStaysStatic) {
  SetKraftVoters("");
  ASSERT_TRUE(HandBack({Voter(9001, new_id_), Voter(9002, new_id_)}).ok());
  EXPECT_EQ(committed->kafka().cluster->kraft_voters(0).directory_id(), "");
}

TEST_F(HandBackTest, RefusesAQuorumThatKraftCouldNotRun) {
  EXPECT_THAT(MessageOf(HandBack({Voter(9001, ""), Voter(9002, "")})), HasSubstr("kafka export"));
  SetKraftVoters("");
  EXPECT_THAT(MessageOf(HandBack({Voter(9001, "")})), HasSubstr("each current voter"));
  log.voters[0].profile = {.static_voters_hash = StaticVoterHash(9001) + StaticVoterHash(9002)};
  log.voters.push_back(KafkaController(9003));
  EXPECT_THAT(MessageOf(HandBack({Voter(9001, ""), Voter(9002, ""), Voter(9003, new_id_)})),
              HasSubstr("controller.quorum.voters"));
  EXPECT_FALSE(committed->kafka().IsHandedBack(kGeneration));
}

}  // namespace
}  // namespace kvorum::controller
