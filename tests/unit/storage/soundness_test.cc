// Checks that any data on disk is either rejected or parsed correctly, and that written data reads
// back unchanged.

#include <gtest/gtest.h>

#include "server/base/random.h"
#include "storage/rocksdb/log_table.h"
#include "storage/rocksdb/quorum_state_table.h"
#include "tests/fuzz/birth_file.h"
#include "tests/fuzz/guard.h"
#include "tests/fuzz/meta_properties.h"
#include "tests/fuzz/record_batch.h"
#include "tests/fuzz/snapshot_manifest.h"
#include "tests/fuzz/waiting_identity.h"
#include "tests/fuzz/wal.h"

namespace kvorum::fuzz {
namespace {

constexpr int kRandomValues = 200;

std::string RandomText(Random& random, size_t max_size) {
  std::string text(random.Below(max_size + 1), '\0');
  for (char& c : text) {
    c = static_cast<char>(random.Next());
  }
  return text;
}

ReplicaKey RandomReplica(Random& random) {
  return {NodeId(static_cast<int32_t>(random.Below(INT32_MAX))), Uuid::FromRandom(random)};
}

Offset RandomOffset(Random& random) {
  return Offset(static_cast<int64_t>(random.Below(uint64_t{1} << random.Between(1, 62))));
}

Epoch RandomEpoch(Random& random) {
  return Epoch(static_cast<int32_t>(random.Between(1, INT32_MAX)));
}

RecordBatch RandomBatch(Random& random) {
  return MakeBatch(RandomOffset(random), static_cast<int32_t>(random.Between(1, 1000)),
                   RandomEpoch(random), random.OneIn(1, 2), static_cast<int64_t>(random.Next()),
                   std::make_shared<const std::string>(RandomText(random, 100)), random.Next());
}

SnapshotManifest RandomManifest(Random& random) {
  return {.id = {RandomOffset(random), RandomEpoch(random)},
          .chain_hash = random.Next(),
          .last_append_time_ms = static_cast<int64_t>(random.Next()),
          .state_hash = random.Next(),
          .voters = RandomText(random, 60),
          .chunk_count = static_cast<int64_t>(random.Below(1000)),
          .size_bytes = static_cast<int64_t>(random.Below(INT64_MAX)),
          .digest = random.Next()};
}

MetaProperties RandomProperties(Random& random) {
  const std::vector<std::string> hosts = {"c1", "::1", "fe80::1%eth0", "c-2.example.org"};
  MetaProperties properties{.cluster_id = "c" + std::to_string(random.Next()),
                            .generation = random.Next(),
                            .node_id = RandomReplica(random).node_id,
                            .directory_id = Uuid::FromRandom(random)};
  for (uint64_t voters = random.Below(4); voters > 0; --voters) {
    properties.initial_voters.push_back({RandomReplica(random), hosts[random.Below(hosts.size())],
                                         static_cast<uint16_t>(random.Between(1, UINT16_MAX))});
  }
  if (random.OneIn(1, 4)) {
    properties.recovering_from = random.Next();
  }
  return properties;
}

GuardState RandomGuard(Random& random) {
  GuardState guard = NewGuard("cluster", RandomReplica(random));
  guard.epoch = RandomEpoch(random);
  guard.log_end = RandomOffset(random);
  guard.chain_hash = random.Next();
  if (random.OneIn(1, 2)) {
    guard.voted_key = RandomReplica(random);
    guard.latest_snapshot = SnapshotId{RandomOffset(random), RandomEpoch(random)};
  }
  if (random.OneIn(1, 4)) {
    guard.quarantine = Quarantine{.reason = RandomText(random, 100)};
    guard.retirement = Retirement::kPutBack;
  }
  return guard;
}

TEST(StorageSoundnessTest, RecordBatches) {
  Random random(1);
  for (int i = 0; i < kRandomValues; ++i) {
    const RecordBatch batch = RandomBatch(random);
    const std::string frame = EncodeBatch(batch);
    std::string_view rest = frame;
    const auto read = DecodeBatch(rest);
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(EncodeBatch(*read), frame);
    EXPECT_EQ(read->base_offset, batch.base_offset);
    EXPECT_EQ(*read->payload, *batch.payload);
  }
  EXPECT_EQ(FirstFault(RecordBatchFault, EncodeBatch(RandomBatch(random))), "");
}

TEST(StorageSoundnessTest, SnapshotManifests) {
  Random random(2);
  for (int i = 0; i < kRandomValues; ++i) {
    const SnapshotManifest manifest = RandomManifest(random);
    EXPECT_EQ(*DecodeManifest(EncodeManifest(manifest)), manifest);
  }
  const std::string good = EncodeManifest(RandomManifest(random));
  ForEachDamage(good, [](const std::string& bytes) { EXPECT_FALSE(DecodeManifest(bytes).ok()); });
  EXPECT_EQ(FirstFault(SnapshotManifestFault, good), "");
}

TEST(StorageSoundnessTest, MetaProperties) {
  Random random(3);
  for (int i = 0; i < kRandomValues; ++i) {
    const MetaProperties properties = RandomProperties(random);
    EXPECT_EQ(*DecodeMetaProperties(*EncodeMetaProperties(properties)), properties);
  }
  const std::string good = *EncodeMetaProperties(RandomProperties(random));
  ForEachDamage(good,
                [](const std::string& text) { EXPECT_FALSE(DecodeMetaProperties(text).ok()); });
  EXPECT_EQ(FirstFault(MetaPropertiesFault, good), "");
}

TEST(StorageSoundnessTest, Guards) {
  Random random(4);
  for (int i = 0; i < kRandomValues; ++i) {
    const GuardState guard = RandomGuard(random);
    EXPECT_EQ(*DecodeGuard(EncodeGuard(guard)), guard);
  }
  EXPECT_EQ(FirstFault(GuardFault, EncodeGuard(RandomGuard(random))), "");
}

TEST(StorageSoundnessTest, FilesOfADataDirectory) {
  const ScratchDirectory directory;
  const auto text_of = [](const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    return std::string(std::istreambuf_iterator<char>(file), {});
  };
  Random random(5);
  const ClaimRecord record{
      .birth_id = Uuid::FromRandom(random),
      .came_late = true,
      .disks = {{RandomReplica(random), {.birth_id = Uuid::FromRandom(random), .is_late = true}}}};
  ASSERT_TRUE(WriteBirthFile(directory.path(), record).ok());
  EXPECT_EQ(FirstFault(BirthFileFault, text_of(BirthFilePath(directory.path()))), "");
  ASSERT_TRUE(DrawNextIdentity(directory.path(), NodeId(1), Uuid::FromRandom(random)).ok());
  EXPECT_EQ(FirstFault(WaitingIdentityFault, text_of(WaitingIdentityPath(directory.path()))), "");
}

TEST(StorageSoundnessTest, RowsOfTheDatabase) {
  Random random(6);
  for (int i = 0; i < kRandomValues; ++i) {
    const QuorumState state{.epoch = RandomEpoch(random),
                            .voted_key = RandomReplica(random),
                            .leader_id = RandomReplica(random).node_id};
    const BatchEnd start{RandomOffset(random), RandomEpoch(random), random.Next()};
    EXPECT_EQ(*DecodeQuorumState(EncodeQuorumState(state)), state);
    EXPECT_EQ(*DecodeLogStart(EncodeLogStart(start)), start);
  }
  ForEachDamage(EncodeQuorumState({.epoch = Epoch(7)}),
                [](const std::string& row) { EXPECT_FALSE(DecodeQuorumState(row).ok()); });
  ForEachDamage(EncodeLogStart({Offset(41), Epoch(7), 99}),
                [](const std::string& row) { EXPECT_FALSE(DecodeLogStart(row).ok()); });
}

TEST(StorageSoundnessTest, WriteAheadLogs) {
  // Two valid fragments, each of the form {masked crc32c, length, type, bytes}.
  std::string log;
  for (const std::string bytes : {"first", "second"}) {
    const std::string covered = "\x01" + bytes;
    const uint32_t crc = Crc32c(covered);
    std::string head;
    PutBigEndian(head, static_cast<uint8_t>(0));
    PutBigEndian(head, static_cast<uint8_t>(bytes.size()));
    PutBigEndian(head, ((crc >> 15) | (crc << 17)) + 0xa282ead8U);
    log += std::string(head.rbegin(), head.rend()) + covered;
  }
  EXPECT_TRUE(CheckWal(log).ok());
  EXPECT_EQ(FirstFault(WalFault, log), "");
}

}  // namespace
}  // namespace kvorum::fuzz
