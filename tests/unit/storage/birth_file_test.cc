#include "storage/datadir/birth_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "storage/datadir/guard_file.h"
#include "storage/datadir/meta_properties_codec.h"
#include "tests/storage/storage_test_util.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;
using testing::ReadFile;
using testing::TempDir;
using testing::WriteFile;

const Uuid kDisk = *Uuid::Parse("8925d228-4b37-41b8-82ee-f18e72c957ed");
const Uuid kOther = *Uuid::Parse("71ca32b5-587d-4d1f-bc8f-aa6b4e085ee5");

MetaProperties PropertiesOfThree() {
  MetaProperties properties;
  properties.cluster_id = "kvorum-test";
  properties.node_id = NodeId(1);
  for (int i = 1; i <= 3; ++i) {
    std::array<uint8_t, Uuid::kBytes> id{};
    id.back() = static_cast<uint8_t>(i);
    properties.initial_voters.push_back({{NodeId(i), Uuid(id)}, "c", 7401});
  }
  properties.directory_id = properties.initial_voters.front().key.directory_id;
  return properties;
}

class BirthFileTest : public ::testing::Test {
 protected:
  // Formats the directory as an older release does, without birth.properties.
  void FormatAsBefore(const GuardState& guard) {
    const auto slots = MakeGuardSlots(dir_.path());
    ASSERT_TRUE(GuardFile::Create(*slots, guard).ok());
    ASSERT_TRUE(WriteMetaProperties(dir_.path(), properties_).ok());
  }

  int32_t FormatVersion() { return ReadMetaProperties(dir_.path())->format_version; }

  TempDir dir_;
  const MetaProperties properties_ = PropertiesOfThree();
  const GuardState unused_ =
      NewGuard(properties_.cluster_id, {properties_.node_id, properties_.directory_id});
};

TEST_F(BirthFileTest, ReadsWhatItWrote) {
  EXPECT_TRUE(absl::IsNotFound(ReadBirthFile(dir_.path()).status()));
  const ClaimRecord record{.birth_id = kDisk,
                           .state = ClaimState::kSuperseded,
                           .came_late = true,
                           .disks = {{{NodeId(2), kDisk}, {.birth_id = kOther, .is_late = true}},
                                     {{NodeId(10), kOther}, {.birth_id = kDisk}}}};
  ASSERT_TRUE(WriteBirthFile(dir_.path(), record).ok());
  const auto read = ReadBirthFile(dir_.path());
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(*read, record);
}

TEST_F(BirthFileTest, AnyChangedByteIsNoticed) {
  ASSERT_TRUE(WriteBirthFile(dir_.path(), {.birth_id = kDisk,
                                           .state = ClaimState::kSuperseded,
                                           .disks = {{{NodeId(2), kDisk}, {.birth_id = kOther}}}})
                  .ok());
  const std::string text = ReadFile(BirthFilePath(dir_.path()));
  for (size_t i = 0; i < text.size(); ++i) {
    std::string damaged = text;
    damaged[i] ^= 1;
    WriteFile(BirthFilePath(dir_.path()), damaged);
    EXPECT_TRUE(absl::IsDataLoss(ReadBirthFile(dir_.path()).status())) << i;
  }
}

TEST_F(BirthFileTest, ADirectoryThatWasUsedBeforeThereWereBirthsIsBornAndStaysAsItIs) {
  GuardState used = unused_;
  used.epoch = Epoch(1);
  FormatAsBefore(used);
  const std::string before = ReadFile(MetaPropertiesPath(dir_.path()));
  const auto record = OpenClaimRecord(dir_.path(), properties_, kDisk);
  ASSERT_TRUE(record.ok()) << record.status();
  EXPECT_EQ(record->state, ClaimState::kConfirmed);
  EXPECT_EQ(record->disks.size(), 2U) << "nobody can come in the place of the others";
  EXPECT_EQ(ReadFile(MetaPropertiesPath(dir_.path())), before);
  EXPECT_FALSE(std::filesystem::exists(BirthFilePath(dir_.path())));
}

TEST_F(BirthFileTest, OneThatWasNeverUsedIsUnbornAndRefusedByOlderReleases) {
  FormatAsBefore(unused_);
  const auto record = OpenClaimRecord(dir_.path(), properties_, kDisk);
  ASSERT_TRUE(record.ok()) << record.status();
  EXPECT_EQ(*record, ClaimRecord{.birth_id = kDisk});
  EXPECT_EQ(*OpenClaimRecord(dir_.path(), properties_, kOther), *record) << "drawn once";
  EXPECT_THAT(ReadFile(MetaPropertiesPath(dir_.path())), HasSubstr("format.version=2\n"));

  ClaimRecord born = *record;
  born.state = ClaimState::kConfirmed;
  ASSERT_TRUE(StoreClaimRecord(dir_.path(), born).ok());
  EXPECT_EQ(FormatVersion(), kMetaPropertiesVersion) << "the way back is open";
}

TEST_F(BirthFileTest, AnUnbornDirectoryWithoutItsFileIsNotGuessedAbout) {
  FormatAsBefore(unused_);
  ASSERT_TRUE(StoreClaimRecord(dir_.path(), {.birth_id = kDisk}).ok());
  std::filesystem::remove(BirthFilePath(dir_.path()));
  const MetaProperties properties = *ReadMetaProperties(dir_.path());
  EXPECT_TRUE(absl::IsDataLoss(OpenClaimRecord(dir_.path(), properties, kOther).status()));
}

}  // namespace
}  // namespace kvorum
