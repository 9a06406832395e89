// Tests storage rule R8: a start repairs a write that lost any of its sectors, and rejects damage
// that a power loss cannot cause.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/log.h"
#include "storage/datadir/meta_properties.h"
#include "storage/rocksdb/wal_check.h"
#include "storage/rocksdb/zeroed_wal_file_system.h"
#include "tests/storage/power_loss_fs.h"
#include "tests/storage/storage_test_util.h"

namespace kvorum::testing {
namespace {

constexpr size_t kSector = 512;
constexpr size_t kBlock = 32 << 10;

size_t RecordsEnd(std::string_view wal) {
  const std::string zeros(kSector, '\0');
  while (wal.ends_with(zeros)) {  // much faster than the search below in an unoptimized build
    wal.remove_suffix(kSector);
  }
  return wal.find_last_not_of('\0') + 1;
}

std::filesystem::path NewestWalIn(const std::string& directory) {
  return FilesEndingIn(LogDirectory(directory), ".log").back();
}

std::string WithZeros(std::string wal, size_t begin, size_t end) {
  end = std::min(end, wal.size());
  return wal.replace(begin, end - begin, end - begin, '\0');
}

std::string WithFlip(std::string wal, size_t at, int bit) {
  wal[at] = static_cast<char>(wal[at] ^ (1 << bit));
  return wal;
}

// The write-ahead log before and after one write.
struct LoggedWrite {
  std::string before;
  std::string after;

  size_t begin() const { return RecordsEnd(before); }
  size_t end() const { return RecordsEnd(after); }

  // Returns the bounds of the parts that can be lost separately. Each sector is a part. In a long
  // write, the sectors between a fragment's header and the write's last sector form one part.
  std::vector<size_t> Parts() const {
    const bool is_long = end() - begin() > 8 * kSector;
    std::vector<size_t> bounds = {begin()};
    for (size_t at = (begin() / kSector + 1) * kSector; at < end(); at += kSector) {
      if (!is_long || bounds.size() == 1 || at % kBlock <= kSector || at + kSector >= end()) {
        bounds.push_back(at);
      }
    }
    bounds.push_back(end());
    return bounds;
  }

  // Passes the log to `check` for each subset of lost parts, with the old and the new file size.
  void ForEachLoss(const std::function<void(const std::string& wal, bool is_lost)>& check) const {
    const std::vector<size_t> bounds = Parts();
    for (size_t lost = 0; lost < (size_t{1} << (bounds.size() - 1)); ++lost) {
      SCOPED_TRACE(fmt::format("bytes {} to {}, lost parts {:b}", begin(), end(), lost));
      std::string wal = after;
      for (size_t part = 0; part + 1 < bounds.size(); ++part) {
        if (((lost >> part) & 1) != 0) {
          wal = WithZeros(std::move(wal), bounds[part], bounds[part + 1]);
        }
      }
      const auto check_size = [&](size_t size) {
        // A part can be zero in the complete write too.
        check(wal.substr(0, size), size < end() || wal != after);
      };
      check_size(after.size());
      if (before.size() != after.size()) {
        check_size(before.size());
      }
      if (::testing::Test::HasFailure()) {
        return;
      }
    }
  }
};

class TornWalTest : public ::testing::Test {
 protected:
  TornWalTest() { Start(RocksDbStorageOptions().memtable_bytes); }

  void Start(size_t memtable_bytes) {
    storage_.reset();
    live_ = std::make_unique<TempDir>();
    log_ = LogBuilder();
    RocksDbStorageOptions options = OptionsFor(live_->path());
    options.memtable_bytes = memtable_bytes;
    FormatOrDie(options);
    storage_ = OpenAndRecover(options).value().storage;
    KVORUM_CHECK(Write(*storage_, Entering(Epoch(1))).ok(), "the first write failed");
    for (int slot = 0; slot < kGuardSlots; ++slot) {
      early_guard_[slot] = ReadFile(GuardPath(live_->path(), slot));
    }
    const LoggedWrite write = Append(1000);
    overhead_ = write.end() - write.begin() - 1000;
  }

  std::string Wal() const { return ReadFile(NewestWalIn(live_->path())); }
  size_t batches() const { return log_.batches().size(); }

  LoggedWrite Append(std::vector<RecordBatch> batches) {
    LoggedWrite write;
    write.before = Wal();
    KVORUM_CHECK(Write(*storage_, Appending(std::move(batches))).ok(), "the write failed");
    write.after = Wal();
    return write;
  }
  LoggedWrite Append(size_t payload_bytes) {
    return Append({log_.Append(Epoch(1), 1, payload_bytes)});
  }

  // Appends records until the next one begins at `position`, which must not be early in a block.
  void FillTo(size_t position) {
    while (RecordsEnd(Wal()) + 12'000 < position) {
      Append(8000);
    }
    ASSERT_EQ(Append(position - RecordsEnd(Wal()) - overhead_).end(), position);
  }

  // Returns a copy of the directory with `wal` as its newest log. Its guard knows of no batch, so
  // that only the checks of the log can reject it.
  std::unique_ptr<TempDir> CrashWith(const std::string& wal) const {
    auto copy = std::make_unique<TempDir>();
    std::filesystem::copy(live_->path(), copy->path(), std::filesystem::copy_options::recursive);
    WriteFile(NewestWalIn(copy->path()), wal);
    for (int slot = 0; slot < kGuardSlots; ++slot) {
      WriteFile(GuardPath(copy->path(), slot), early_guard_[slot]);
    }
    return copy;
  }

  static void ExpectBatches(const RocksDbStorageOptions& options, size_t count) {
    const auto opened = OpenAndRecover(options);
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_FALSE(opened->recovered.quarantine.has_value());
    EXPECT_EQ(opened->recovered.batch_ends.size(), count);
  }

  void ExpectEveryLossIsRepaired(const LoggedWrite& write, size_t written_batches = 1) const {
    write.ForEachLoss([&](const std::string& wal, bool is_lost) {
      ExpectBatches(OptionsFor(CrashWith(wal)->path()),
                    batches() - (is_lost ? written_batches : 0));
    });
  }

  void ExpectRejected(const std::string& wal) const {
    const auto copy = CrashWith(wal);
    const absl::Status status = OpenAndRecover(OptionsFor(copy->path())).status();
    EXPECT_EQ(GetErrorReason(status), ErrorReason::CORRUPT_LOG) << status;
    EXPECT_TRUE(ReadFile(NewestWalIn(copy->path())) == wal) << "the damaged log was changed";
  }

  std::unique_ptr<TempDir> live_;
  std::unique_ptr<RocksDbStorage> storage_;
  LogBuilder log_;
  std::string early_guard_[kGuardSlots];
  size_t overhead_ = 0;  // of a record, beyond its payload
};

TEST_F(TornWalTest, RepairsAWriteOfSeveralBatches) {
  const LoggedWrite write = Append({log_.Append(Epoch(1), 1, 700), log_.Append(Epoch(1), 1, 100),
                                    log_.Append(Epoch(1), 1, 1200)});
  ASSERT_EQ(write.before.size(), write.after.size()) << "a small write replaces zeros";
  ExpectEveryLossIsRepaired(write, /*written_batches=*/3);
}

TEST_F(TornWalTest, LogsTheBytesThatItRemoves) {
  const LoggedWrite write = Append(3 * kSector);
  const auto log_of_start = [&](const std::string& wal, size_t count) {
    const auto copy = CrashWith(wal);
    ExpectBatches(OptionsFor(copy->path()), count);
    const std::string log = RecentLog(400);
    return log.contains(copy->path()) ? log : "";
  };
  EXPECT_EQ(log_of_start(write.after, batches()), "");
  EXPECT_THAT(
      log_of_start(WithZeros(write.after, write.Parts()[1], write.Parts()[2]), batches() - 1),
      ::testing::HasSubstr(fmt::format("write of {} bytes at byte {} of",
                                       write.end() - write.begin(), write.begin())));
}

TEST_F(TornWalTest, RepairsAWriteAcrossTwoBlocks) {
  FillTo(kBlock - 700);
  ExpectEveryLossIsRepaired(Append(1700));
}

TEST_F(TornWalTest, RepairsAWriteAcrossThreeBlocks) {
  FillTo(kBlock - 700);
  ExpectEveryLossIsRepaired(Append(kBlock + 1700));
}

TEST_F(TornWalTest, RepairsAWriteThatAddsZeros) {
  FillTo(Wal().size() - 700);
  const LoggedWrite write = Append(1200);
  ASSERT_GT(write.after.size(), write.end() + kWalZeroStepBytes / 2);
  ExpectEveryLossIsRepaired(write);
}

TEST_F(TornWalTest, RepairsALargeWriteThatPassesTheZeros) {
  FillTo(Wal().size() - 300);
  const LoggedWrite write = Append(kWalSmallWriteBytes);
  ASSERT_EQ(write.after.size(), write.end()) << "a large write adds no zeros";
  ExpectEveryLossIsRepaired(write);
}

TEST_F(TornWalTest, RepairsTheFirstWriteOfALog) {
  storage_.reset();
  storage_ = OpenAndRecover(OptionsFor(live_->path())).value().storage;
  ExpectEveryLossIsRepaired(Append(1200));
}

// The end of a sector can split a header anywhere, and the end of a block can leave padding, an
// empty fragment or a part of the sequence number.
TEST_F(TornWalTest, FindsTheEndWhereverTheWriteBegins) {
  for (size_t left = 0; left <= 20; ++left) {
    Start(RocksDbStorageOptions().memtable_bytes);
    for (const size_t boundary : {8 * kSector, kBlock}) {
      FillTo(boundary - left);
      LoggedWrite write = Append(1100);
      write.before.resize(2 * kBlock);  // further zeros only take time
      write.after.resize(2 * kBlock);
      write.ForEachLoss([&](const std::string& wal, bool is_lost) {
        EXPECT_EQ(FindTornEnd(wal), is_lost ? write.begin() : write.end());
      });
    }
  }
}

TEST_F(TornWalTest, RepairsAWriteWhoseValueContainsALog) {
  std::string value = Wal();
  value.resize(RecordsEnd(value));
  Append(100);
  const RecordBatch& last = log_.batches().back();
  const LoggedWrite write = Append({MakeBatch(
      last.end_offset(), 1, Epoch(1), /*is_control=*/false, /*append_time_ms=*/1000,
      std::make_shared<const std::string>(std::string(kSector, '.') + value), last.chain_hash)});
  write.ForEachLoss([&](const std::string& wal, bool is_lost) {
    EXPECT_EQ(FindTornEnd(wal), is_lost ? write.begin() : write.end());
  });
}

TEST_F(TornWalTest, RejectsAZeroedSectorBeforeTheLastWrite) {
  FillTo(4 * kSector);  // some sectors begin with a header, so that no length survives
  Append(3000);
  FillTo(kBlock - 2 * kSector);
  Append(2000);
  const LoggedWrite last = Append(100);
  for (size_t at = 0; at + kSector <= last.begin(); at += kSector) {
    SCOPED_TRACE(at);
    ExpectRejected(WithZeros(last.after, at, at + kSector));
  }
}

TEST_F(TornWalTest, RejectsAZeroedSectorBeforeATornWrite) {
  const LoggedWrite damaged = Append(2000);
  const size_t sector = (damaged.begin() / kSector + 2) * kSector;
  const LoggedWrite last = Append(1200);
  last.ForEachLoss([&](const std::string& wal, bool /*is_lost*/) {
    if (RecordsEnd(wal) > last.begin()) {  // any byte proves that the earlier write was synced
      ExpectRejected(WithZeros(wal, sector, sector + kSector));
    }
  });
}

TEST_F(TornWalTest, RejectsAZeroedBlockBeforeTheLastWrite) {
  FillTo(2 * kBlock + 5000);
  ExpectRejected(WithZeros(Append(100).after, kBlock, 2 * kBlock));
}

// A longer length reaches into the zeros, as if the record had lost its last sectors.
TEST_F(TornWalTest, RejectsAFlippedBitInTheLastRecords) {
  const LoggedWrite earlier = Append(1200);
  const LoggedWrite last = Append(1200);
  for (const LoggedWrite& write : {earlier, last}) {
    for (int bit = 0; bit < 7 * 8; ++bit) {
      SCOPED_TRACE(fmt::format("bit {} of the header at {}", bit, write.begin()));
      ExpectRejected(WithFlip(last.after, write.begin() + static_cast<size_t>(bit) / 8, bit % 8));
    }
    ExpectRejected(WithFlip(last.after, write.end() - 600, 0));
  }
}

TEST_F(TornWalTest, QuarantinesIfTheGuardKnowsTheLostWrite) {
  const LoggedWrite write = Append(2000);
  storage_.reset();
  const size_t sector = (write.begin() / kSector + 2) * kSector;
  WriteFile(NewestWalIn(live_->path()), WithZeros(write.after, sector, sector + kSector));
  const auto opened = OpenAndRecover(OptionsFor(live_->path()));
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_TRUE(opened->recovered.quarantine.has_value());
}

TEST_F(TornWalTest, RejectsATornEndOfAnOlderLog) {
  const LoggedWrite write = Append(2000);
  const auto copy = CrashWith(WithZeros(write.after, write.end() - 2 * kSector, write.end()));
  WriteFile(LogDirectory(copy->path()) + "/1000000.log", "");
  EXPECT_EQ(GetErrorReason(OpenAndRecover(OptionsFor(copy->path())).status()),
            ErrorReason::CORRUPT_LOG);
}

TEST_F(TornWalTest, SurvivesAPowerLossDuringTheRepair) {
  const LoggedWrite write = Append(2000);
  const std::string torn = WithZeros(write.after, write.end() - 2 * kSector, write.end());
  Random random(1);
  bool is_interrupted = true;
  for (uint64_t operations = 1; is_interrupted; ++operations) {
    SCOPED_TRACE(operations);
    const auto copy = CrashWith(torn);
    const auto disk = std::make_shared<PowerLossFs>(copy->path());
    RocksDbStorageOptions options = OptionsFor(copy->path());
    options.file_system = disk;
    disk->CutPowerAfter(operations);
    ExpectBatches(options, batches() - 1);
    is_interrupted = disk->power_is_off();
    disk->CutPower();
    for (int outcome = 0; outcome < 3; ++outcome) {
      const TempDir survivors;
      disk->WriteSurvivors(survivors.path(), random);
      ExpectBatches(OptionsFor(survivors.path()), batches() - 1);
    }
  }
}

TEST_F(TornWalTest, AReadOnlyStartSkipsTheTornEndAndKeepsIt) {
  const LoggedWrite write = Append(2000);
  const std::string torn = WithZeros(write.after, write.end() - 2 * kSector, write.end());
  const auto copy = CrashWith(torn);
  RocksDbStorageOptions options = OptionsFor(copy->path());
  options.read_only = true;
  ExpectBatches(options, batches() - 1);
  EXPECT_TRUE(ReadFile(NewestWalIn(copy->path())) == torn);
}

TEST_F(TornWalTest, ASecondStartDoesNotTruncateTheLogOfARunningStorage) {
  const std::string wal = Wal();
  EXPECT_THAT(OpenAndRecover(OptionsFor(live_->path())).status().ToString(),
              ::testing::HasSubstr("in use"));
  EXPECT_EQ(Wal().size(), wal.size());
}

TEST_F(TornWalTest, ZerosStayInThePreallocatedSpaceAndClosedLogsHaveNone) {
  constexpr size_t kMemtable = 64 << 10;
  Start(kMemtable);
  EXPECT_GT(Wal().size(), kMemtable / 2);
  EXPECT_LE(Wal().size(), MaxWalBytes(kMemtable));
  const std::filesystem::path first = NewestWalIn(live_->path());
  while (NewestWalIn(live_->path()) == first) {
    Append(1000);
  }
  storage_.reset();
  const auto wals = FilesEndingIn(LogDirectory(live_->path()), ".log");
  ASSERT_EQ(wals.size(), 2U);
  for (const std::filesystem::path& path : wals) {
    EXPECT_EQ(std::filesystem::file_size(path), RecordsEnd(ReadFile(path))) << path;
  }
}

}  // namespace
}  // namespace kvorum::testing
