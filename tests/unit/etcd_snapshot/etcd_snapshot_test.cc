// The process test of `tenant import` checks the same code against etcd and etcdutl.

#include "tests/fuzz/etcd_snapshot.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "client/common/etcd_snapshot/reader.h"
#include "client/common/etcd_snapshot/writer.h"
#include "tests/support/source_path.h"

namespace kvorum::etcd_snapshot {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::string WriteSnapshot(int64_t revision, const std::vector<Key>& keys,
                          const std::vector<Lease>& leases = {}, size_t chunk_bytes = 5000) {
  Writer writer(revision);
  for (const Key& key : keys) {
    writer.Add(key);
  }
  for (const Lease& lease : leases) {
    writer.Add(lease);
  }
  while (!writer.Prepare(100)) {
  }
  std::string file;
  for (std::string chunk; !(chunk = writer.Next(chunk_bytes)).empty(); file += chunk) {
    EXPECT_EQ(chunk.size(), std::min(chunk_bytes, writer.size() - file.size()));
  }
  EXPECT_EQ(file.size(), writer.size());
  return file;
}

std::string SnapshotExample(const std::string& name) {
  std::ifstream file(SourcePath("tests/fuzz/corpus/etcd_snapshot/" + name), std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string ReadError(std::string_view file) { return Read(file).status().ToString(); }

TEST(EtcdSnapshotTest, KeepsTheRevisionOfAnEmptyStore) {
  for (const int64_t revision : {int64_t{1}, int64_t{6'000'000'000'000}}) {
    const std::string file = WriteSnapshot(revision, {});
    const auto read = Read(file);
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(read->revision, revision);
    EXPECT_TRUE(read->keys.empty());
    EXPECT_TRUE(read->has_hash);
  }
}

TEST(EtcdSnapshotTest, KeepsEveryFieldInATreeOfThreeLevels) {
  const std::string value(3 << 20, '\xff');
  std::vector<std::string> names;
  for (int i = 10'000; i < 15'000; ++i) {
    names.push_back(std::string("\0\xff", 2) + std::to_string(i));
  }
  std::vector<Key> keys;
  std::vector<Lease> leases;
  for (const std::string& name : names) {
    const auto i = static_cast<int64_t>(keys.size());
    const std::string_view bytes(value.data(), i == 7 ? value.size() : keys.size() % 2000);
    keys.push_back({name, bytes, 2, 2 + i * 7 % 100, 1 + i % 2, i});
    leases.push_back({i + 1, 60});
  }
  leases.push_back({-5, 2});
  const std::string file =
      WriteSnapshot(101, {keys.rbegin(), keys.rend()}, {leases.rbegin(), leases.rend()});
  const auto read = Read(file);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->revision, 101);
  EXPECT_TRUE(read->keys == keys);
  EXPECT_TRUE(read->leases == leases);
}

TEST(EtcdSnapshotTest, PrepareStopsAtItsBudget) {
  Writer writer(2);
  for (int64_t id = 1; id <= 10'000; ++id) {
    writer.Add(Lease{id, 60});
  }
  int calls = 1;
  for (; !writer.Prepare(1000); ++calls) {
  }
  EXPECT_GE(calls, 15);
}

// The file comes from these commands: put a 1, put a 2, put gone x, a lease of 600 s, put leased y
// with that lease, user add alice --no-password, del gone.
TEST(EtcdSnapshotTest, ReadsTheLiveKeysOfAFileThatEtcdSaved) {
  const std::string file = SnapshotExample("saved-by-3.4");
  const auto read = Read(file);
  ASSERT_TRUE(read.ok()) << read.status();
  ASSERT_EQ(read->leases.size(), 1U);
  EXPECT_EQ(read->leases[0].ttl_seconds, 600);
  EXPECT_THAT(read->keys, ElementsAre(Key{"a", "2", 2, 3, 2, 0},
                                      Key{"leased", "y", 5, 5, 1, read->leases[0].id}));
  ASSERT_EQ(read->users.size(), 1U);
  EXPECT_EQ(read->users[0].name, "alice");
  EXPECT_TRUE(read->users[0].has_no_password);
  EXPECT_FALSE(read->is_authentication_on);
  EXPECT_EQ(read->revision, 6);
}

TEST(EtcdSnapshotTest, RefusesEveryTruncationThatLosesData) {
  const std::string file = WriteSnapshot(2, {{"a", "1", 2, 2, 1, 0}});
  for (size_t size = 80; size < file.size(); ++size) {
    if (size != file.size() - kHashBytes) {  // which is a complete `db`
      ASSERT_THAT(ReadError(std::string_view(file).substr(0, size)), HasSubstr("is truncated"));
    }
  }
}

TEST(EtcdSnapshotTest, RefusesAChangedValue) {
  std::string file = WriteSnapshot(2, {{"a", "precious", 2, 2, 1, 0}});
  file[file.find("precious")] = 'P';
  EXPECT_THAT(ReadError(file), HasSubstr("SHA-256 does not match"));
}

TEST(EtcdSnapshotTest, RefusesImpossibleRevisions) {
  for (const Key& key : {Key{"a", "", 3, 2, 1}, Key{"a", "", 0, 2, 1}, Key{"a", "", 2, 2, 3}}) {
    EXPECT_THAT(ReadError(WriteSnapshot(5, {key})), HasSubstr("the bucket 'key' is invalid"));
  }
}

TEST(EtcdSnapshotTest, NamesTheFormatOfAPackedSnapshot) {
  const std::string file = WriteSnapshot(1, {});
  EXPECT_THAT(ReadError("PK\x03\x04" + file), HasSubstr("is a compressed zip archive. Extract it"));
  EXPECT_THAT(ReadError("\x28\xb5\x2f\xfd" + file), HasSubstr("Pipe it through `zstd -dc`"));
  EXPECT_THAT(ReadError("Salted__" + file), HasSubstr("is encrypted"));
}

TEST(EtcdSnapshotTest, RefusesForeignFiles) {
  EXPECT_THAT(ReadError(""), HasSubstr("is not an etcd snapshot"));
  EXPECT_THAT(ReadError(std::string(8192, 'x')), HasSubstr("is not an etcd snapshot"));
  std::string file = WriteSnapshot(1, {});
  file.resize(file.size() - kHashBytes);
  file.replace(file.find("key"), 3, "abc");
  EXPECT_THAT(ReadError(file), HasSubstr("of another program"));
}

TEST(EtcdSnapshotTest, UsesTheOtherMetaPageIfOneIsTorn) {
  for (const size_t offset : {40U, 4096U + 40}) {
    std::string file = WriteSnapshot(9, {});
    file.resize(file.size() - kHashBytes);
    file[offset] ^= 1;
    EXPECT_EQ(Read(file).value_or(Snapshot()).revision, 9);
  }
}

TEST(EtcdSnapshotTest, RefusesABranchThatLeadsToItself) {
  EXPECT_THAT(ReadError(SnapshotExample("cycle")), HasSubstr("the bucket 'key' is invalid"));
}

TEST(EtcdSnapshotTest, SurvivesDamageAtEveryByte) {
  const std::string file = SnapshotExample("small-pages");
  ASSERT_EQ(Read(file).value_or(Snapshot()).keys.size(), 3U);
  EXPECT_EQ(fuzz::FirstFault(fuzz::EtcdSnapshotFault, file), "");
}

}  // namespace
}  // namespace kvorum::etcd_snapshot
