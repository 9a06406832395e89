// What the active controller lets into the log at which level, and what a new log begins with.

#include "server/metadata/metadata_level.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/commands/features/features_commands.h"
#include "server/commands/features/level_raise.h"
#include "tests/support/access.h"
#include "tests/support/requests.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

class MetadataLevelTest : public ControllerFixture {
 protected:
  MetadataLevelTest() { config.bootstrap_metadata_level = kMaxMetadataLevel; }

  static v1::UpdateFeaturesRequest Upgrade() {
    return UpgradeFeature(kMetadataVersionFeature, kMaxMetadataLevel);
  }
  int32_t level() { return controller().latest()->features().metadata_level(); }
  // Commits `records` at `old_level`, as a leader of an earlier release did.
  void CommitOld(int32_t old_level, std::vector<v1::MetadataRecord> records = {}) {
    records.insert(records.begin(), BootstrapRecords(old_level).front());
    log.Append(now, kEpoch, static_cast<int32_t>(records.size()),
               std::make_shared<const std::string>(EncodeRecords(records)));
    CommitAll();
  }
  v1::MetadataRecord AclRecord(v1::AclOperation operation, const std::string& host) {
    v1::MetadataRecord record;
    v1::AccessControlEntryRecord& acl = *record.mutable_access_control_entry();
    acl.set_id(Uuid::FromRandom(ids_).ToBytes());
    *acl.mutable_binding() = AllowUser("alice", operation, v1::ACL_RESOURCE_TYPE_TOPIC, "orders");
    acl.mutable_binding()->set_host(host);
    return record;
  }
  // Returns the reason why an activation fails, or an empty string.
  std::string TryToActivate() {
    Activate();
    EXPECT_EQ(controller().is_active(), controller().raise_obstacle().ok());
    return MessageOf(controller().raise_obstacle());
  }

 private:
  Random ids_{3};
};

TEST_F(MetadataLevelTest, ANewLogBeginsAtTheNewestLevel) {
  Activate();
  EXPECT_EQ(level(), kMaxMetadataLevel);
  ASSERT_EQ(log.batches.size(), 1u);
  EXPECT_TRUE(log.batches[0].records[0].has_feature_level());
  CommitAll();
  controller().Deactivate();
  Activate();
  EXPECT_EQ(log.batches.size(), 1u) << "once";
}

TEST_F(MetadataLevelTest, ALeaderRaisesEveryOldLevelToTheLowestWrittenOne) {
  for (int32_t old_level = 1; old_level <= kMinMetadataLevel; ++old_level) {
    CommitOld(old_level);
    ASSERT_EQ(TryToActivate(), "");
    EXPECT_EQ(level(), kMinMetadataLevel);
    CommitAll();
    controller().Deactivate();
  }
}

TEST_F(MetadataLevelTest, OnlyAVoterThatReportsALowerMaximumPreventsTheRaise) {
  CommitOld(8);
  log.voters = {
      {NodeId{1}, LevelRange()}, {NodeId{2}, std::nullopt}, {NodeId{3}, LevelRange{1, 11}}};
  EXPECT_THAT(TryToActivate(), HasSubstr("voter 3 supports at most level 11"));
  EXPECT_EQ(log.batches.size(), 1U);
  log.voters[2].levels = LevelRange{10, 12};
  ASSERT_EQ(TryToActivate(), "");
  EXPECT_EQ(level(), kMinMetadataLevel);
}

TEST_F(MetadataLevelTest, ARaiseThatChangesTheMeaningOfAclsListsThemAndWaits) {
  CommitOld(
      5, {AclRecord(v1::ACL_OPERATION_READ, "10.0.0.0/8"), AclRecord(v1::ACL_OPERATION_ALL, "*")});
  const auto names_range = HasSubstr("ALLOW READ on 'orders' for 'User:alice' from 10.0.0.0/8");
  const auto names_all = HasSubstr("ALLOW ALL on 'orders' for 'User:alice'");
  EXPECT_THAT(TryToActivate(), AllOf(names_range, names_all, HasSubstr("accept-upgrade-changes")));
  CommitOld(8);
  EXPECT_THAT(TryToActivate(), AllOf(Not(names_range), names_all));
  CommitOld(9);
  EXPECT_EQ(TryToActivate(), "");
}

TEST_F(MetadataLevelTest, AnAcceptedRaiseRewritesNoAcl) {
  config.accepts_upgrade_changes = true;
  CommitOld(5, {AclRecord(v1::ACL_OPERATION_ALL, "10.0.0.0/8")});
  ASSERT_EQ(TryToActivate(), "");
  EXPECT_EQ(level(), kMinMetadataLevel);
  EXPECT_EQ(controller().latest()->acls().state_hash, committed->acls().state_hash);
}

TEST_F(MetadataLevelTest, TheRaiseNamesTheBrokersThatCannotReadTheNewLevelAndFencesOnlyThem) {
  config.accepts_upgrade_changes = true;
  std::vector<v1::MetadataRecord> brokers;
  for (const int32_t highest : {11, 12}) {  // also the broker's id
    v1::RegisterBrokerRecord& broker = *brokers.emplace_back().mutable_register_broker();
    broker.set_broker_id(highest);
    broker.set_broker_epoch(log.log_end_offset().value() + std::ssize(brokers));
    broker.set_incarnation_id(std::string(Uuid::kBytes, static_cast<char>(highest)));
    broker.add_features()->set_name(kMetadataVersionFeature);
    broker.mutable_features(0)->set_max_level(highest);
  }
  CommitOld(11, brokers);
  EXPECT_THAT(MessageOf(CheckRaiseKeepsMeaning(*committed)),
              HasSubstr("would be fenced until they are upgraded: 11. "));
  Activate();
  CommitAll();
  for (const v1::MetadataRecord& record : brokers) {
    const v1::RegisterBrokerRecord& broker = record.register_broker();
    const ReportHeard heard =
        Report(Heartbeat(broker.broker_id(), broker.broker_epoch(), log.log_end_offset()));
    CommitAll();
    EXPECT_TRUE(heard->is_ok()) << heard->status();
  }
  EXPECT_FALSE(committed->brokers().IsActive(BrokerId(11)));
  EXPECT_TRUE(committed->brokers().IsActive(BrokerId(12)));
}

TEST_F(MetadataLevelTest, ANewLogStaysBehindForAVoterThatIsOlder) {
  config.bootstrap_metadata_level = kMinMetadataLevel + 1;
  log.voters = {{NodeId{1}, LevelRange{kMinMetadataLevel, kMinMetadataLevel + 1}},
                {NodeId{2}, std::nullopt},
                {NodeId{3}, LevelRange{1, kMinMetadataLevel}}};
  Activate();
  EXPECT_EQ(level(), kMinMetadataLevel);
}

TEST_F(MetadataLevelTest, AnUpgradeAsksTheVoters) {
  Activate();
  log.voters = {{NodeId{1}, LevelRange()}, {NodeId{2}, LevelRange{1, 10}}};
  const CommandHeard refused = Submit(Upgrade());
  CommitAll();
  ASSERT_TRUE(refused->is_ok());
  EXPECT_EQ(std::get<v1::UpdateFeaturesResponse>(**refused->reply).results(0).status().reason(),
            "INVALID_UPDATE_VERSION");
  log.voters[1].levels = LevelRange();
  const CommandHeard accepted = Submit(Upgrade());
  CommitAll();
  ASSERT_TRUE(accepted->is_ok());
  EXPECT_EQ(std::get<v1::UpdateFeaturesResponse>(**accepted->reply).results(0).status().code(), 0);
}

}  // namespace
}  // namespace kvorum::controller
