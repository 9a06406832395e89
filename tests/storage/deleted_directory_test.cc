// Tests storage rule W4: a deletion is detected, fails all later writes, and is not fatal.

#include "storage/deleted_directory.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <memory>

#include "storage/datadir/guard_file.h"
#include "storage/datadir/meta_properties.h"
#include "tests/storage/storage_test_util.h"

namespace kvorum::testing {
namespace {

class DeletedDirectoryTest : public ::testing::Test {
 protected:
  DeletedDirectoryTest() {
    RocksDbStorageOptions options = OptionsFor(directory_.path());
    options.memtable_bytes = 1 << 20;
    options.on_fatal = [](const absl::Status& status) { ADD_FAILURE() << status; };
    FormatOrDie(options);
    storage_ = OpenAndRecover(options).value().storage;
    EXPECT_TRUE(Write(*storage_, Entering(Epoch(1), {log_.Append(Epoch(1))})).ok());
  }

  absl::Status Measure() {
    std::promise<absl::Status> result;
    storage_->MeasureSpace(
        [&](const absl::StatusOr<DiskSpace>& space) { result.set_value(space.status()); });
    return result.get_future().get();
  }

  // Writes enough for several write-ahead logs, and returns the first error.
  absl::Status WriteMuch(bool measures) {
    absl::Status status;
    for (int i = 0; i < 40 && status.ok(); ++i) {
      status = Write(*storage_, Appending({log_.Append(Epoch(1), 1, 100'000)}));
      status.Update(measures ? Measure() : absl::OkStatus());
    }
    return status;
  }

  void ExpectDeleted() {
    EXPECT_TRUE(IsDirectoryDeleted(Measure())) << Measure();
    EXPECT_TRUE(IsDirectoryDeleted(Write(*storage_, Appending({log_.Append(Epoch(1))}))));
    EXPECT_TRUE(ReadLog(*storage_, {Offset(0), Offset(1), 100}).ok()) << "a backup must read";
  }

  TempDir directory_;
  LogBuilder log_;
  std::unique_ptr<RocksDbStorage> storage_;
};

TEST_F(DeletedDirectoryTest, IgnoresOldLogsAndOtherFiles) {
  const auto first_log = FilesEndingIn(LogDirectory(directory_.path()), ".log").back();
  EXPECT_EQ(WriteMuch(/*measures=*/true), absl::OkStatus());
  EXPECT_NE(FilesEndingIn(LogDirectory(directory_.path()), ".log").back(), first_log);
  std::filesystem::remove(directory_.path() + "/ballast");
  EXPECT_EQ(Measure(), absl::OkStatus());
}

TEST_F(DeletedDirectoryTest, DetectsADeletedGuard) {
  std::filesystem::remove(GuardPath(directory_.path(), 1));
  ExpectDeleted();
}

TEST_F(DeletedDirectoryTest, DetectsThatACopyHasReplacedTheOpenLog) {
  const auto wal = FilesEndingIn(LogDirectory(directory_.path()), ".log").back();
  std::filesystem::copy(wal, directory_.path() + "/copy");
  std::filesystem::rename(directory_.path() + "/copy", wal);
  ExpectDeleted();
}

TEST_F(DeletedDirectoryTest, AWriteThatMeetsTheDeletionFirstIsNotFatal) {
  std::filesystem::remove_all(directory_.path());
  EXPECT_TRUE(IsDirectoryDeleted(WriteMuch(/*measures=*/false)));
  ExpectDeleted();
}

}  // namespace
}  // namespace kvorum::testing
