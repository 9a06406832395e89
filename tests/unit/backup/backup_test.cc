#include "server/backup/backup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "server/backup/backup_writer.h"
#include "server/base/random.h"
#include "server/metadata/image_text.h"
#include "tests/unit/commands/random_commands.h"

namespace kvorum::backup {
namespace {

using ::testing::HasSubstr;

constexpr int64_t kMadeMs = 1'700'000'000'000;

v1::BackupHead HeadOf(const MetadataImage& image) {
  const Provenance& provenance = image.provenance();
  v1::BackupHead head;
  head.set_cluster_id("test");
  head.mutable_end()->set_generation(7);
  head.mutable_end()->set_epoch(provenance.last_epoch.value());
  head.mutable_end()->set_offset(provenance.end_offset.value());
  head.set_metadata_level(image.features().metadata_level());
  head.set_last_append_time_ms(provenance.append_time_ms);
  head.set_made_ms(kMadeMs);
  head.set_node_id(2);
  head.set_state_hash(image.StateHash());
  return head;
}

std::string FileOf(const v1::BackupHead& head, const std::shared_ptr<const MetadataImage>& image) {
  std::string file;
  BackupWriter writer(head, image);
  for (std::string piece = writer.Next(); !piece.empty(); piece = writer.Next()) {
    file += piece;
  }
  EXPECT_TRUE(writer.Next().empty());
  return file;
}

std::string FileOf(const std::shared_ptr<const MetadataImage>& image) {
  return FileOf(HeadOf(*image), image);
}

absl::StatusOr<Backup> Load(std::string_view file, size_t piece = SIZE_MAX) {
  BackupLoader loader;
  for (; !file.empty(); file.remove_prefix(std::min(piece, file.size()))) {
    if (absl::Status status = loader.Add(file.substr(0, piece)); !status.ok()) {
      return status;
    }
  }
  return loader.Finish();
}

// Returns the image that results from random commands.
std::shared_ptr<const MetadataImage> ImageOf(uint64_t seed, int steps) {
  RandomCommands commands(seed);
  for (int i = 0; i < steps; ++i) {
    commands.Step();
  }
  return commands.world().shared_image();
}

TEST(BackupTest, GivesBackWhatItWasMadeFromHoweverItsBytesCome) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    const auto image = ImageOf(seed, 300);
    const std::string file = FileOf(image);
    for (const size_t piece : {size_t{1}, size_t{1000}, SIZE_MAX}) {
      const absl::StatusOr<Backup> backup = Load(file, piece);
      ASSERT_TRUE(backup.ok()) << backup.status() << " seed " << seed;
      EXPECT_EQ(ToText(*backup->image), ToText(*image));
      EXPECT_EQ(backup->image->provenance(), image->provenance());
      EXPECT_EQ(backup->size_bytes, static_cast<int64_t>(file.size()));
      EXPECT_EQ(backup->digest, file.substr(file.size() - kDigestBytes));
    }
  }
}

TEST(BackupTest, KeepsBlocks) {
  World world;
  world.Apply(BootstrapRecords(kMaxMetadataLevel));
  v1::BlockPrincipalRequest block;
  block.set_principal("User:bob");
  ASSERT_TRUE(world.Run(block).ok());
  const absl::StatusOr<Backup> loaded = Load(FileOf(world.shared_image()));
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_TRUE(loaded->image->acls().BlockStateOf("User:bob").has_record);
}

TEST(BackupTest, SaysWhatIsInIt) {
  World world;
  world.Apply(BootstrapRecords(kMaxMetadataLevel));
  world.AddBrokers({1, 2, 3});
  world.AddTopic("t", {{1, 2}, {2, 3}});
  const auto backup = Load(FileOf(world.shared_image()));
  ASSERT_TRUE(backup.ok()) << backup.status();
  const v1::BackupSummary summary = Summarize(*backup);
  EXPECT_EQ(summary.head().cluster_id(), "test");
  EXPECT_EQ(summary.head().metadata_level(), kMaxMetadataLevel);
  EXPECT_EQ(summary.brokers(), 3);
  EXPECT_EQ(summary.topics(), 1);
  EXPECT_EQ(summary.partitions(), 2);
  EXPECT_EQ(summary.digest().size(), 2 * kDigestBytes);
}

TEST(BackupTest, IsRefusedWhereverItIsCut) {
  const std::string file = FileOf(ImageOf(3, 200));
  for (size_t size = 0; size < file.size(); ++size) {
    const auto backup = Load(std::string_view(file).substr(0, size));
    ASSERT_FALSE(backup.ok()) << size << " of " << file.size();
    ASSERT_EQ(GetErrorReason(backup.status()), ErrorReason::INVALID_REQUEST) << backup.status();
  }
}

// Damage must be detected before replay, because a record that cannot be applied ends the process.
TEST(BackupTest, IsRefusedWhicheverByteIsAnother) {
  const std::string file = FileOf(ImageOf(4, 200));
  Random random(1);
  for (size_t i = 0; i < file.size(); ++i) {
    std::string changed = file;
    changed[i] = static_cast<char>(changed[i] ^ static_cast<char>(1 + random.Below(255)));
    ASSERT_FALSE(Load(changed).ok()) << "byte " << i << " of " << file.size();
  }
}

TEST(BackupTest, IsRefusedIfAPartOfItIsMissingTwiceOrElsewhere) {
  const std::string file = FileOf(ImageOf(5, 300));
  const size_t third = file.size() / 3;
  const std::string first = file.substr(0, third);
  const std::string second = file.substr(third, third);
  const std::string rest = file.substr(2 * third);
  EXPECT_FALSE(Load(first + rest).ok());
  EXPECT_FALSE(Load(first + second + second + rest).ok());
  EXPECT_FALSE(Load(second + first + rest).ok());
  EXPECT_FALSE(Load(file + file).ok());
  EXPECT_THAT(std::string(Load(file + "x").status().message()),
              HasSubstr("data after the trailer"));
}

// A part of one backup file is not valid in another.
TEST(BackupTest, IsRefusedWithTheEndOfAnother) {
  const std::string one = FileOf(ImageOf(7, 200));
  const std::string other = FileOf(ImageOf(8, 200));
  constexpr size_t kAlike = 8;  // the length of the common prefix
  for (size_t cut = kAlike + 97; cut < std::min(one.size(), other.size()); cut += 97) {
    ASSERT_FALSE(Load(one.substr(0, cut) + other.substr(cut)).ok()) << cut;
  }
}

TEST(BackupTest, OtherFilesAndThoseOfNewerReleasesAreNamed) {
  EXPECT_THAT(std::string(Load("PK\x03\x04 ...").status().message()), HasSubstr("zip archive"));
  EXPECT_THAT(std::string(Load("\x28\xb5\x2f\xfd").status().message()), HasSubstr("zstd -dc"));
  EXPECT_THAT(std::string(Load("some text").status().message()), HasSubstr("not a Kvorum backup"));
  EXPECT_THAT(std::string(Load("").status().message()), HasSubstr("truncated"));
  const auto image = ImageOf(6, 10);
  v1::BackupHead newer = HeadOf(*image);
  newer.set_metadata_level(kMaxMetadataLevel + 1);
  EXPECT_EQ(GetErrorReason(Load(FileOf(newer, image)).status()), ErrorReason::UNSUPPORTED_VERSION);
  v1::BackupHead wrong = HeadOf(*image);
  wrong.set_state_hash(wrong.state_hash() + 1);
  EXPECT_THAT(std::string(Load(FileOf(wrong, image)).status().message()), HasSubstr("hash"));
}

TEST(BackupTest, OfTheEmptyLogIsABackup) {
  const auto backup = Load(FileOf(MetadataImage::Empty()));
  ASSERT_TRUE(backup.ok()) << backup.status();
  EXPECT_EQ(backup->image->StateHash(), MetadataImage::Empty()->StateHash());
}

}  // namespace
}  // namespace kvorum::backup
