// The guard of the brokers' history, metadata rules C14 to C16.
#include "server/commands/kafka/history_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "server/commands/partitions/election_rules.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum {
namespace {

// A take-over continued epochs 2 and 3 at offset 1,000, and the log ends at offset 1,300 of
// epoch 60.
class HistoryGuardTest : public ::testing::Test {
 protected:
  using enum HistoryVerdict::Kind;

  HistoryGuardTest() {
    v1::KafkaClusterRecord cluster;
    cluster.set_offset(999);
    cluster.set_kraft_end_offset(100);
    cluster.set_kraft_last_epoch(3);
    kafka_.Replay(cluster, Offset(999));
    Lead({{2, 20, 50}, {3, 50, 100}, {50, 1'000, 1'001}});
    Lead({{50, 1'090, 1'100}, {55, 1'100, 1'101}, {60, 1'101, 1'102}});
  }

  void Lead(const std::vector<std::array<int32_t, 3>>& log) {
    EpochSpans spans;
    for (const auto& [epoch, start, end] : log) {
      spans.Add()->set_epoch(epoch);
      spans.rbegin()->set_start_offset(start);
      spans.rbegin()->set_end_offset(end);
    }
    kafka_.Replay(RecordAncestry(kafka_, spans).kafka_history(), Offset(0));
  }
  static BrokerLog At(int32_t epoch, int64_t offset, int32_t broker = 1) {
    return {BrokerId(broker), Uuid(), {Offset(offset), Epoch(epoch)}, Offset(offset)};
  }
  HistoryVerdict::Kind Judge(BrokerLog log, std::optional<int64_t> committed = std::nullopt) const {
    log.committed = Offset(committed.value_or(log.end.offset.value()));
    return JudgeBrokerLog(kafka_, end_, log).kind;
  }
  void Note(const BrokerLog& log) {
    for (const v1::MetadataRecord& record : UpdateRefusals(kafka_, log)) {
      kafka_.Replay(record.kafka_history(), Offset(0));
    }
  }

  KafkaImage kafka_;
  OffsetAndEpoch end_{Offset(1'300), Epoch(60)};
};

TEST_F(HistoryGuardTest, OnlyAncestorsAreServedAfterTheLogWasTrimmed) {
  for (const BrokerLog& log :
       {At(0, 0), At(1, 5), At(2, 50), At(50, 1'010), At(55, 1'101), At(60, 1'200)}) {
    EXPECT_EQ(Judge(log), kServe) << log.end.offset.value();
  }
  for (const BrokerLog& log : {At(1, 30), At(2, 51), At(50, 1'101), At(51, 1'100), At(60, 1'050)}) {
    EXPECT_EQ(Judge(log), kForeign) << log.end.offset.value();
  }
  EXPECT_EQ(Judge(At(2, 55), /*committed=*/50), kServe) << "an uncommitted tail of KRaft";
  EXPECT_EQ(Judge(At(60, 1'301)), kAhead);
  end_ = {Offset(1'400), Epoch(61)};
  EXPECT_EQ(Judge(At(60, 1'350)), kAwaitsHistory);
}

TEST_F(HistoryGuardTest, RecoveryAdmitsNoRunningBrokerOutsideItsCopies) {
  v1::KafkaHistoryRecord history = *kafka_.history;
  history.set_is_recovered(true);
  kafka_.Replay(history, Offset(0));
  EXPECT_EQ(Judge(At(3, 70)), kServe);
  EXPECT_EQ(Judge(At(2, 55), /*committed=*/50), kForeign);
  EXPECT_EQ(Judge(At(1, 5)), kForeign);
  EXPECT_EQ(Judge(At(1, 5), /*committed=*/0), kServe) << "it is starting";
}

TEST_F(HistoryGuardTest, RefusalOutlastsAReusedPositionAndEndsWithAnEmptyLog) {
  Note(At(60, 1'350));
  end_.offset = Offset(1'400);
  EXPECT_EQ(Judge(At(60, 1'350)), kForeign);
  EXPECT_EQ(Judge(At(60, 1'349)), kServe);
  EXPECT_EQ(Judge(At(60, 1'350, /*broker=*/2)), kServe);
  Note(At(0, 0, /*broker=*/2));
  EXPECT_EQ(Judge(At(60, 1'350)), kForeign);
  Note(At(0, 0));
  EXPECT_EQ(Judge(At(60, 1'350)), kServe);
}

TEST_F(HistoryGuardTest, AShortTailBeyondKvorumsOwnLogStaysRefused) {
  EXPECT_EQ(Judge(At(50, 1'103), /*committed=*/0), kForeign) << "although it is starting";
  EXPECT_THAT(JudgeBrokerLog(kafka_, end_, At(50, 1'103)).reason,
              ::testing::HasSubstr("producer ids can be reused"));
}

TEST_F(HistoryGuardTest, ProducerIdsSkipOnlyWithTheEpochs) {
  Lead({{61, 1'400, 1'401}});
  EXPECT_EQ(LowestProducerId(kafka_), 60 * kProducerIdsPerEpoch);
  kafka_.Replay(v1::KafkaHistoryRecord(), Offset(0));
  Lead({{3, 50, 100}, {50, 1'000, 1'001}, {51, 1'001, 1'002}});
  EXPECT_EQ(LowestProducerId(kafka_), 0) << "a take-over and a failover";
  v1::KafkaClusterRecord resumed;
  resumed.set_offset(int64_t{1} << 41);
  kafka_.cluster = std::make_shared<v1::KafkaClusterRecord>(resumed);
  EXPECT_EQ(LowestProducerId(kafka_), 51 * kProducerIdsPerEpoch) << "a restore";
}

TEST_F(HistoryGuardTest, AncestryKeepsTheNewestEpochs) {
  std::vector<std::array<int32_t, 3>> log;
  for (int32_t i = 0; i < kMaxHistoryEpochs; ++i) {
    log.push_back({100 + i, 2'000 + i, 2'001 + i});
  }
  Lead(log);
  EXPECT_EQ(kafka_.history->epochs_size(), kMaxHistoryEpochs);
  EXPECT_EQ(kafka_.history->epochs(0).epoch(), 100);
}

TEST_F(HistoryGuardTest, ExportChecksStoredRefusalsAndEmptyReplicas) {
  Note(At(51, 1'100));
  std::vector<v1::MetadataRecord> records(4);
  *records[0].mutable_kafka_cluster() = *kafka_.cluster;
  *records[1].mutable_kafka_history() = *kafka_.history;
  records[2].mutable_topic()->set_name("orders");
  records[2].mutable_topic()->set_topic_id(std::string(16, 't'));
  Partition offline;
  offline.replicas = {BrokerId(1), BrokerId(2)};
  offline.directories = {EmptyReplicaMark(*Uuid::FromBytes(std::string(16, 'd'))), Uuid()};
  offline.leader = kNoLeader;
  *records[3].mutable_partition() = offline.ToRecord(*Uuid::FromBytes(std::string(16, 't')), 0);
  MetadataDelta delta(*MetadataImage::Empty());
  for (const v1::MetadataRecord& record : records) {
    delta.Replay(record, Offset(0));
  }
  const auto image = delta.Apply({end_.offset, end_.epoch});
  v1::HandBackOverrides overrides;
  const auto refusal = [&] {
    return std::string(CheckSafeForKraft(*image, nullptr, overrides).message());
  };
  EXPECT_THAT(refusal(), ::testing::HasSubstr("--stopped-brokers 1"));
  overrides.add_stopped_brokers(1);
  EXPECT_THAT(refusal(), ::testing::HasSubstr("orders-0"));
  overrides.set_allow_empty_leaders(true);
  EXPECT_EQ(refusal(), "");
}

}  // namespace
}  // namespace kvorum
