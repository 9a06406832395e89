// Tests the real storage on a disk that another program has filled, and its own disk usage.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "storage/snapshot_rules.h"
#include "tests/storage/storage_test_util.h"
#include "tests/support/small_disk.h"

namespace kvorum {
namespace {

using testing::Appending;
using testing::DeleteSnapshot;
using testing::Entering;
using testing::FormatOrDie;
using testing::FreezeSnapshot;
using testing::LogBuilder;
using testing::OpenAndRecover;
using testing::OptionsFor;
using testing::ReadChunk;
using testing::SmallDisk;
using testing::SnapshotAt;
using testing::TempDir;
using testing::Write;
using testing::WriteSnapshot;
using testing::WriteSnapshotChunk;

constexpr int kDiskMegabytes = 64;
constexpr size_t kChunkBytes = 500'000;

std::vector<std::string> Chunks(size_t count) {
  std::vector<std::string> chunks;
  for (size_t i = 0; i < count; ++i) {
    chunks.emplace_back(kChunkBytes, static_cast<char>('a' + i % 26));
  }
  return chunks;
}

int64_t BytesBelow(const std::string& directory) {
  int64_t bytes = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    struct stat info{};
    if (::lstat(entry.path().c_str(), &info) == 0) {
      bytes += info.st_blocks * 512;
    }
  }
  return bytes;
}

// Initialized before any thread starts, because RocksDB's shared threads must see the mounts.
const std::optional<std::string> kWhyNoSmallDisks = testing::WhyNoSmallDisks();

class FullDiskTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (kWhyNoSmallDisks.has_value()) {
      GTEST_SKIP() << *kWhyNoSmallDisks;
    }
    disk_ = std::make_unique<SmallDisk>(dir_.path() + "/disk", kDiskMegabytes);
    options_ = OptionsFor(disk_->path() + "/data");
    FormatOrDie(options_);
  }

  Storage& Open() {
    storage_.reset();
    auto opened = OpenAndRecover(options_);
    KVORUM_CHECK(opened.ok(), "{}", opened.status().ToString());
    storage_ = std::move(opened->storage);
    return *storage_;
  }

  // Measures the disk space, which also allocates or releases the ballast.
  DiskSpace Measure() {
    std::promise<absl::StatusOr<DiskSpace>> space;
    storage_->MeasureSpace(
        [&space](absl::StatusOr<DiskSpace> measured) { space.set_value(std::move(measured)); });
    return space.get_future().get().value();
  }

  TempDir dir_;
  std::unique_ptr<SmallDisk> disk_;
  RocksDbStorageOptions options_;
  LogBuilder log_;
  std::unique_ptr<RocksDbStorage> storage_;
};

TEST_F(FullDiskTest, ASnapshotIsGivenUpAndMadeWhenThereIsRoom) {
  Storage& storage = Open();
  ASSERT_TRUE(Write(storage, Entering(Epoch(1), {log_.Append(Epoch(1))})).ok());
  ASSERT_TRUE(WriteSnapshot(storage, SnapshotAt(1, 1), Chunks(2)).ok());
  for (const int64_t left : {0, 4'096, 700'000, 5'000'000}) {
    SCOPED_TRACE(left);
    disk_->Fill(left);
    const int64_t before = disk_->free_bytes();
    const absl::Status status = WriteSnapshot(storage, SnapshotAt(2, 1), Chunks(60)).status();
    EXPECT_TRUE(IsGivenUp(status)) << status;
    EXPECT_EQ(GetErrorReason(status), ErrorReason::DISK_SPACE_LOW);
    EXPECT_GE(disk_->free_bytes(), before) << "what was begun takes no room";
    // Other operations still work.
    EXPECT_TRUE(Write(storage, Appending({log_.Append(Epoch(1))})).ok());
    EXPECT_EQ(ReadChunk(storage, SnapshotAt(1, 1).id, 1).value(), Chunks(2)[1]);
    disk_->Clear();
  }
  ASSERT_TRUE(WriteSnapshot(storage, SnapshotAt(2, 1), Chunks(20)).ok());
  EXPECT_EQ(ReadChunk(Open(), SnapshotAt(2, 1).id, 19).value(), Chunks(20)[19]);
}

TEST(ClosingTest, AbandonsARunningSnapshot) {
  const TempDir dir;
  const RocksDbStorageOptions options = OptionsFor(dir.path() + "/data");
  FormatOrDie(options);
  std::unique_ptr<RocksDbStorage> storage = OpenAndRecover(options).value().storage;
  std::promise<void> started;
  absl::Status result;
  storage->WriteSnapshot(
      SnapshotAt(1, 1),
      [&started, count = 0]() mutable {  // never ends
        if (++count == 1) {
          started.set_value();
        }
        return std::optional<std::string>("chunk");
      },
      [&result](const absl::StatusOr<SnapshotManifest>& made) { result = made.status(); });
  started.get_future().wait();
  storage.reset();
  EXPECT_TRUE(IsGivenUp(result)) << result;
  EXPECT_NE(result.message().find("stopping"), std::string::npos) << result;
}

TEST_F(FullDiskTest, AReceivedSnapshotIsGivenUpAndTakenWhenThereIsRoom) {
  Storage& storage = Open();
  const std::vector<std::string> chunks = Chunks(12);
  const SnapshotManifest manifest = testing::Counted(SnapshotAt(9, 1), chunks);
  const auto receive = [&] {
    absl::Status status;
    for (size_t i = 0; i < chunks.size() && status.ok(); ++i) {
      status = WriteSnapshotChunk(storage, manifest.id, static_cast<int64_t>(i), chunks[i]);
    }
    return status.ok() ? FreezeSnapshot(storage, manifest) : status;
  };
  for (const int64_t left : {0, 3'000'000}) {
    disk_->Fill(left);
    const absl::Status status = receive();
    EXPECT_TRUE(IsGivenUp(status)) << status;
    disk_->Clear();
  }
  ASSERT_TRUE(receive().ok());
  EXPECT_EQ(ReadChunk(storage, manifest.id, 11).value(), chunks[11]);
}

// With any amount of free space, the storage opens or the process exits with the full-disk code.
TEST_F(FullDiskTest, AStartEndsWithASentenceIfThereIsNoRoom) {
  Storage& storage = Open();
  ASSERT_TRUE(Write(storage, Entering(Epoch(1), {log_.Append(Epoch(1))})).ok());
  for (int i = 0; i < 40; ++i) {
    ASSERT_TRUE(Write(storage, Appending({log_.Append(Epoch(1), 1, 60'000)})).ok());
  }
  storage_.reset();
  for (const int64_t left : {0, 4, 8, 16, 32, 64, 128, 300, 1024, 3000}) {
    SCOPED_TRACE(left);
    disk_->Fill(left * 1024);
    const auto start = [this] {
      const auto opened = OpenAndRecover(options_);
      const bool is_understood = opened.ok() || absl::IsResourceExhausted(opened.status());
      std::fputs("no room", stderr);
      std::_Exit(is_understood ? kExitNoRoom : 1);
    };
    EXPECT_EXIT(start(), ::testing::ExitedWithCode(kExitNoRoom), "no room|No space");
    disk_->Clear();
  }
  EXPECT_TRUE(OpenAndRecover(options_).ok());
}

TEST_F(FullDiskTest, TheBallastIsGivenBackAndTakenAgain) {
  Open();
  const std::string ballast = options_.data_dir + "/ballast";
  Measure();
  ASSERT_TRUE(std::filesystem::exists(ballast));
  disk_->Fill();
  const DiskSpace space = Measure();
  EXPECT_FALSE(std::filesystem::exists(ballast));
  EXPECT_GE(space.free_bytes, space.needed_bytes) << "the log can go on";
  disk_->Clear();
  Measure();
  EXPECT_TRUE(std::filesystem::exists(ballast));
}

TEST_F(FullDiskTest, TheFirstWriteAfterAStartGetsTheBallast) {
  Storage& storage = Open();
  Measure();
  disk_->Fill();
  EXPECT_EQ(Write(storage, Entering(Epoch(1), {log_.Append(Epoch(1))})), absl::OkStatus());
}

TEST_F(FullDiskTest, TheNextWriteAheadLogGetsTheBallast) {
  Storage& storage = Open();
  ASSERT_TRUE(Write(storage, Entering(Epoch(1), {log_.Append(Epoch(1))})).ok());
  Measure();
  disk_->Fill();
  for (int i = 0; i < 30; ++i) {  // one and a half memtables
    ASSERT_EQ(Write(storage, Appending({log_.Append(Epoch(1), 1, 50'000)})), absl::OkStatus()) << i;
  }
}

TEST_F(FullDiskTest, ZerosDoNotTakeTheLastFreeSpace) {
  options_.memtable_bytes = 64 << 10;
  Storage& storage = Open();
  disk_->Fill(160'000);  // enough for two memtables, but too little to preallocate the log
  EXPECT_EQ(Write(storage, Entering(Epoch(1), {log_.Append(Epoch(1))})), absl::OkStatus());
  EXPECT_GT(disk_->free_bytes(), 2 * (64 << 10));
}

// Data removed by retention frees its disk space even if nothing more is written.
TEST(StorageSizeTest, WhatIsRemovedIsGone) {
  constexpr int64_t kMemtable = 1 << 20;
  TempDir dir;
  RocksDbStorageOptions options = OptionsFor(dir.path() + "/data");
  options.memtable_bytes = kMemtable;
  FormatOrDie(options);
  auto opened = OpenAndRecover(options);
  ASSERT_TRUE(opened.ok()) << opened.status();
  Storage& storage = *opened->storage;
  LogBuilder log;
  ASSERT_TRUE(Write(storage, Entering(Epoch(1), {log.Append(Epoch(1))})).ok());
  SnapshotId older = SnapshotAt(0, 1).id;
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 50; ++i) {
      ASSERT_TRUE(Write(storage, Appending({log.Append(Epoch(1), 1, 100'000)})).ok());
    }
    const SnapshotManifest newest = testing::SnapshotBehind(log.batches().back());
    ASSERT_TRUE(WriteSnapshot(storage, newest, Chunks(6)).ok());
    StorageWrite move;
    move.log_start = newest.id.offset;
    ASSERT_TRUE(Write(storage, std::move(move)).ok());
    if (round > 0) {
      ASSERT_TRUE(DeleteSnapshot(storage, older).ok());
    }
    older = newest.id;
  }
  const auto size = [&] { return BytesBelow(options.data_dir); };
  // The limit allows for one snapshot and the newest files of the 60 MB of log.
  const int64_t most = 6 * static_cast<int64_t>(kChunkBytes) + 8 * kMemtable;
  for (int i = 0; i < 100 && size() > most; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));  // RocksDB does not notify us
  }
  EXPECT_LE(size(), most);
}

}  // namespace
}  // namespace kvorum
