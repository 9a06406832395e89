// How the import reads the files that KRaft leaves behind.
#include <fcntl.h>
#include <unistd.h>

#include "tests/unit/kafka/kraft_files/kraft_fixture.h"

namespace kvorum::kafka {
namespace {

using KraftDirectoryTest = KraftFixture;

std::string SnapshotWithTopic(const std::string& name) {
  return LogBytes()
      .Add(SnapshotHeaderRecord())
      .AddCluster()
      .AddTopic(name, 10)
      .Add(SnapshotFooterRecord())
      .bytes;
}

struct FutureRecord : NoOpRecord {
  static constexpr RecordType kType{99, 0};
};
struct FutureVersion : TopicRecord {
  static constexpr RecordType kType{2, 1};
};
struct FutureTag : TopicRecord {
  std::optional<int32_t> extra = 1;
  static void Tags(auto& m, auto tag) { tag(4, m.extra); }
};

TEST_F(KraftDirectoryTest, ReadsTheNewestSnapshotAndTheSegmentsAfterIt) {
  WriteFile(SnapshotFileName({Offset(5), Epoch(1)}), "an older snapshot is not read");
  WriteFile(SnapshotFileName({Offset(20), Epoch(1)}), SnapshotWithTopic("a"));
  WriteFile("00000000000000000030-0000000001-123.checkpoint.part", "unfinished");
  WriteFile("00000000000000000040-0000000001.checkpoint.deleted", "deleted");
  WriteSegment("a segment below the snapshot is not read", 10);
  WriteSegment(LogBytes{18}.AddTopic("a", 10).AddTopic("b", 11).bytes, 18);
  WriteSegment(LogBytes{22, 2}.AddTopic("c", 12).bytes, 22);
  WriteSegment("", 24);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(TopicNames(), ElementsAre("a", "b", "c"));
  EXPECT_EQ(image().provenance().position(), (OffsetAndEpoch{Offset(24), Epoch(2)}));
  EXPECT_THAT(notes(), ElementsAre(HasSubstr("checkpoint.part is an unfinished snapshot")));
}

TEST_F(KraftDirectoryTest, IgnoresTheProposalInTheBootstrapSnapshot) {
  WriteFile(SnapshotFileName({Offset(0), Epoch(0)}), SnapshotWithTopic("proposed"));
  EXPECT_THAT(Import(), Contains(HasSubstr("never had a leader")));
  WriteSegment(LogBytes().AddCluster().bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(TopicNames(), IsEmpty());
}

TEST_F(KraftDirectoryTest, ADownloadedSnapshotSupersedesADivergedLog) {
  WriteSegment(LogBytes().AddCluster().AddTopic("x", 11).AddTopic("y", 12).bytes);
  WriteFile(SnapshotFileName({Offset(7), Epoch(2)}), SnapshotWithTopic("a"));
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(TopicNames(), ElementsAre("a"));
  EXPECT_THAT(notes(), ElementsAre(HasSubstr("older than the snapshot")));
}

TEST_F(KraftDirectoryTest, ATornTailIsLeftOutAndReported) {
  LogBytes log = LogBytes().AddCluster().AddTopic("a", 10);
  const size_t complete = log.bytes.size();
  log.AddTopic("torn", 11);
  for (size_t size = complete + 1; size < log.bytes.size(); ++size) {
    WriteSegment(log.bytes.substr(0, size));
    ASSERT_THAT(Import(), IsEmpty()) << size;
    ASSERT_THAT(TopicNames(), ElementsAre("a"));
    ASSERT_THAT(notes(), ElementsAre(HasSubstr(fmt::format("byte {}, offset 7: the last {} bytes",
                                                           complete, size - complete))));
  }
  WriteSegment(log.bytes + std::string(4096, '\0'));
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(TopicNames(), ElementsAre("a", "torn"));

  WriteSegment(log.bytes.substr(0, log.bytes.size() - 1));
  WriteSegment("", 9);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("offset 7: the batch extends past the end")));
}

// Only the epoch of a batch has no checksum and no redundancy.
TEST_F(KraftDirectoryTest, EveryDamagedByteIsRefusedByFileAndOffset) {
  LogBytes log = LogBytes().AddCluster();
  for (const uint8_t id : std::vector<uint8_t>{10, 11}) {
    const size_t begin = log.bytes.size();
    const std::string place = fmt::format("0.log, byte {}, offset {}: ", begin, log.next);
    log.AddTopic(fmt::format("t{}", id), id);
    for (const std::string& rest : {std::string(), LogBytes{log.next}.Add(NoOpRecord()).bytes}) {
      for (size_t at = begin; at < log.bytes.size(); at += at == begin + 11 ? 5 : 1) {
        std::string damaged = log.bytes + rest;
        damaged[at] ^= 0x10;
        WriteSegment(damaged);
        ASSERT_THAT(Import(), ElementsAre(HasSubstr(place))) << "byte " << at - begin;
      }
    }
  }
}

TEST_F(KraftDirectoryTest, ACutOrDamagedSnapshotIsRefused) {
  const std::string snapshot = SnapshotWithTopic("a");
  const std::string name = SnapshotFileName({Offset(20), Epoch(1)});
  for (size_t size = 0; size < snapshot.size(); ++size) {
    WriteFile(name, snapshot.substr(0, size));
    ASSERT_THAT(Import(), ElementsAre(HasSubstr(name + ", byte "))) << size;
  }
  WriteFile(name, snapshot + "x");
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("bytes follow the snapshot's footer")));
}

TEST_F(KraftDirectoryTest, MissingSegmentsAndFallingEpochsAreRefused) {
  WriteSegment(LogBytes{0, 2}.AddCluster().bytes);
  WriteFile("00000000000000000005.index", "");
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("offset 5: the segment of this index is missing")));
  WriteSegment(LogBytes{7, 2}.AddTopic("a", 10).bytes, 7);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("from offset 5 up to this segment are missing")));
  WriteSegment(LogBytes{5, 1}.AddTopic("b", 11).bytes, 5);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("epoch 1 cannot follow offset 4 of epoch 2")));
}

TEST_F(KraftDirectoryTest, UnknownAndContradictoryRecordsAreRefusedByOffset) {
  const auto refusal = [this](const auto& record) {
    WriteSegment(LogBytes().AddCluster().Add(NoOpRecord(), record).bytes);
    return Import();
  };
  EXPECT_THAT(refusal(FutureRecord()),
              ElementsAre(HasSubstr("offset 6: record type 99, version 0 is unknown")));
  EXPECT_THAT(refusal(FutureVersion()),
              ElementsAre(HasSubstr("offset 6: record type 2, version 1 is unknown")));
  EXPECT_THAT(refusal(FutureTag()), ElementsAre(HasSubstr("has an unknown tagged field")));
  EXPECT_THAT(refusal(RemoveTopicRecord{Id(10)}), ElementsAre(HasSubstr("offset 6: topic id")));
  EXPECT_THAT(refusal(FencingRecord<true>{1, 99}),
              ElementsAre(HasSubstr("not registered with epoch 99")));
  EXPECT_THAT(refusal(EndTransactionRecord()), ElementsAre(HasSubstr("out of place")));
}

TEST_F(KraftDirectoryTest, OnlyEndedTransactionsAreApplied) {
  LogBytes log = LogBytes().AddCluster();
  log.Add(BeginTransactionRecord{"first"}).AddTopic("ended", 10).Add(EndTransactionRecord());
  log.Add(BeginTransactionRecord()).AddTopic("aborted", 11).Add(AbortTransactionRecord{"failover"});
  log.Add(BeginTransactionRecord()).AddTopic("open", 12);
  WriteSegment(log.bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(TopicNames(), ElementsAre("ended"));
  EXPECT_EQ(image().provenance().end_offset, Offset(log.next));
  EXPECT_THAT(notes(),
              ElementsAre(HasSubstr("offset 9: a metadata transaction of 2 records was aborted"),
                          HasSubstr("offset 13: a metadata transaction of 2 records did not end")));
}

TEST_F(KraftDirectoryTest, AStaticQuorumNeedsAMajorityAndTheHighestEpochWins) {
  properties_ += "controller.quorum.voters=9001@c1:9093,\\\n   9002@c2:9093,9003@c3:9093\n";
  WriteSegment(LogBytes().AddCluster().AddTopic("longer", 10).AddTopic("but-older", 11).bytes);
  WriteSegment(LogBytes().AddCluster().bytes + LogBytes{5, 2}.AddTopic("newer", 12).bytes, 0, 9002);
  EXPECT_THAT(Import({9001, 9001}),
              ElementsAre(AllOf(HasSubstr("Only 1 of 3"), HasSubstr("9002 9003"))));
  EXPECT_THAT(Import({9001, 9003}), ElementsAre(HasSubstr("Only 1 of 3"))) << "9003 is empty";
  ASSERT_THAT(Import({9001, 9002}), IsEmpty());
  EXPECT_THAT(TopicNames(), ElementsAre("newer"));
  EXPECT_EQ(backup_.head.kraft_source().controllers(2).host(), "c3");

  scratch_.Write(Directory(9002) + "/meta.properties", "version=1\nnode.id=9002\ncluster.id=other");
  EXPECT_THAT(Import({9001, 9002}), Contains(HasSubstr("different clusters")));
}

TEST_F(KraftDirectoryTest, ADynamicQuorumKnowsItsVotersByDirectoryId) {
  VotersRecord voters;
  voters.voters = {{9001, Id(1), {{"CONTROLLER", "d1", 1}}},
                   {9002, Id(99), {{"CONTROLLER", "d2", 2}}}};
  LogBytes log = LogBytes().Add(KraftVersionRecord{0, 1}, voters).AddCluster();
  WriteSegment(log.bytes);
  WriteSegment(log.bytes, 0, 9002);
  EXPECT_THAT(Import({9001, 9002}), ElementsAre(HasSubstr("Only 1 of 2")));
  voters.voters[1].directory_id = Id(2);
  WriteSegment(log.Add(voters).bytes);
  ASSERT_THAT(Import({9001, 9002}), IsEmpty());
  EXPECT_EQ(backup_.head.kraft_source().controllers(1).host(), "d2");
}

TEST_F(KraftDirectoryTest, OnlyACheckAcceptsARunningController) {
  WriteSegment(LogBytes().AddCluster().bytes);
  const int fd = ::open((Directory() + "/.lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  struct flock lock{};
  lock.l_type = F_WRLCK;
  ASSERT_EQ(::fcntl(fd, F_OFD_SETLK, &lock), 0);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("Controller 9001 is running")));
  request_.is_check = true;
  EXPECT_THAT(Import(), IsEmpty());
  ::close(fd);
  request_.is_check = false;
  EXPECT_THAT(Import(), IsEmpty()) << "the lock file of a killed controller";
}

}  // namespace
}  // namespace kvorum::kafka
