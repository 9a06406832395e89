// Tests the storage's requirements on its file system, and which files it leaves there.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/file_system.h>

#include <memory>
#include <string>

#include "storage/datadir/meta_properties.h"
#include "tests/storage/storage_test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

// Fails as link(2) does on FAT and on some network and FUSE file systems.
class NoHardLinks : public rocksdb::FileSystemWrapper {
 public:
  NoHardLinks() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "NoHardLinks"; }
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& /*to*/,
                             const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    return rocksdb::IOStatus::IOError(from, "Operation not permitted");
  }
};

TEST(DirectoryFilesTest, SnapshotsAreWrittenAndReceivedWithoutHardLinks) {
  const TempDir directory;
  RocksDbStorageOptions options = OptionsFor(directory.path() + "/data");
  options.file_system = std::make_shared<NoHardLinks>();
  FormatOrDie(options);
  const SnapshotManifest written = SnapshotAt(10, 1);
  const SnapshotManifest received = Counted(SnapshotAt(20, 1), {"received"});
  {
    const auto opened = OpenAndRecover(options);
    ASSERT_TRUE(opened.ok()) << opened.status();
    Storage& storage = *opened->storage;
    ASSERT_EQ(Write(storage, Entering(Epoch(1))), absl::OkStatus());
    ASSERT_EQ(WriteSnapshot(storage, written, {"written"}).status(), absl::OkStatus());
    ASSERT_EQ(WriteSnapshotChunk(storage, received.id, 0, "received"), absl::OkStatus());
    ASSERT_EQ(FreezeSnapshot(storage, received), absl::OkStatus());
    EXPECT_THAT(FilesEndingIn(SnapshotDirectory(options.data_dir), ".part"), IsEmpty());
  }
  const auto opened = OpenAndRecover(options);
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ(ReadChunk(*opened->storage, written.id, 0).value_or(""), "written");
  EXPECT_EQ(ReadChunk(*opened->storage, received.id, 0).value_or(""), "received");
}

TEST(DirectoryFilesTest, RestartsLeaveNoFilesBehind) {
  const TempDir directory;
  const RocksDbStorageOptions options = OptionsFor(directory.path() + "/data");
  FormatOrDie(options);
  Epoch epoch(0);
  for (int start = 1; start <= 8; ++start) {
    const auto opened = OpenAndRecover(options);
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_EQ(opened->recovered.quorum_state.epoch, epoch);
    for (const std::string& database :
         {LogDirectory(options.data_dir), SnapshotDirectory(options.data_dir)}) {
      EXPECT_THAT(FilesEndingIn(database, ".log"), SizeIs(1)) << "start " << start;
    }
    if (start % 3 == 0) {  // most starts write nothing
      epoch = Epoch(start);
      ASSERT_EQ(Write(*opened->storage, Entering(epoch)), absl::OkStatus());
    }
  }
}

}  // namespace
}  // namespace kvorum::testing
