// Tests the parts of the store that tests/store does not compare with its model.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "client/kvorum.h"
#include "client/metadata_cache.h"
#include "tests/integration/restore_fixture.h"
#include "tests/integration/stream_reader.h"

namespace kvorum::testing {
namespace {

class StoreTest : public RestoreFixture {
 protected:
  static std::unique_ptr<client::Kvorum> Open(const Cluster& cluster) {
    client::KvorumOptions options{.client = {.timeout = kPatience}};
    if (const std::string identity = cluster.IdentityOf("admin"); !identity.empty()) {
      options.tls.emplace().directory = identity;
    }
    return client::Kvorum::Connect(cluster.endpoints(), options).value();
  }

  // Checks the snapshot that one controller streams. A failure does not print the values.
  void ExpectLargestAt(const Cluster& cluster, int index) const {
    const StreamReader reader(cluster.endpoint(index));
    ASSERT_TRUE(Eventually([&] { return reader.Snapshot().entries().size() == largest_.size(); }))
        << cluster.ReadLog(index);
    EXPECT_TRUE(reader.Snapshot().entries() == largest_) << "controller " << index + 1;
  }

  static Entries MakeLargestEntries() {
    Entries entries;
    for (const char letter : {'a', 'b', 'c'}) {
      std::string& value = entries[std::string(512, letter)];
      for (uint32_t state = static_cast<uint8_t>(letter); value.size() < 1'000'000;) {
        state = state * 1'664'525 + 1'013'904'223;  // so that compression cannot shrink it
        value.push_back(static_cast<char>(state >> 24));
      }
    }
    return entries;
  }

  const Entries largest_ = MakeLargestEntries();
};

TEST_F(StoreTest, TheLargestValueSurvivesAStreamASnapshotARestartAJoinAndARestore) {
  ClusterOptions options = QuietOptions();
  options.controllers = 1;
  options.run_flags.insert(options.run_flags.end(), {"--log-retention-bytes", "131072"});
  Cluster cluster(options);
  cluster.StartAll();
  {
    const auto store = Open(cluster);
    const StreamReader live(cluster.endpoint(0));
    ASSERT_TRUE(Eventually([&] { return live.Snapshot().snapshots() == 1; }));
    client::Transaction write = store->NewTransaction();
    for (const auto& [key, value] : largest_) {
      write.Put(key, value);
    }
    const auto written = write.Commit();
    ASSERT_TRUE(written.ok()) << client::ToText(written.error());
    ASSERT_TRUE(live.AwaitOffset(written->position.offset()));
    EXPECT_TRUE(live.Snapshot().entries() == largest_);
    // The joining controller needs the snapshot, because the log no longer has the values.
    ASSERT_TRUE(Eventually([&] {
      EXPECT_TRUE(store->Put("filler", std::string(60'000, 'f')).ok());
      EXPECT_TRUE(store->Delete("filler").ok());
      EXPECT_EQ(Kvorumctl(cluster.endpoints(), {"snapshot", "make"}).exit_code, 0);
      return cluster.AwaitDescription(0).log_start_offset() >= written->position.offset();
    }));
  }
  cluster.Kill(0);
  cluster.Start(0);
  ExpectLargestAt(cluster, 0);

  ASSERT_EQ(Save(cluster).exit_code, 0);
  const int joiner = cluster.AddJoiner(cluster.AwaitDescription(0).header().applied().generation());
  cluster.Start(joiner);
  const CommandResult added =
      Kvorumctl(cluster.endpoint(0), {"quorum", "add-voter", "--node-id=2", "--controller-endpoint",
                                      cluster.controller_endpoint(joiner)});
  ASSERT_EQ(added.exit_code, 0) << added.output;
  ExpectLargestAt(cluster, joiner);

  ClusterOptions empty = OnEmptyDisks();
  empty.controllers = 1;
  Cluster restored(empty);
  ASSERT_NO_FATAL_FAILURE(StartWaiting(restored));
  const CommandResult result = Restore(restored);
  ASSERT_EQ(result.exit_code, 0) << result.output;
  ExpectLargestAt(restored, 0);
  EXPECT_TRUE(ListAll(*restored.MakeClient()) == largest_);
}

TEST_F(StoreTest, AScanOfSeveralPagesGuardsATransactionAndAPrefixIsDeletedInGroups) {
  Cluster cluster({.controllers = 1});
  cluster.StartAll();
  const auto store = Open(cluster);
  for (int first = 0; first < 2100; first += 700) {
    client::Transaction fill = store->NewTransaction();
    for (int i = first; i < first + 700; ++i) {
      fill.Put(fmt::format("k/{:04}", i), "");
    }
    ASSERT_TRUE(fill.Commit().ok());
  }
  for (const bool reverse : {false, true}) {
    const client::EntryPage page = store->Scan({.prefix = "k/", .reverse = reverse}).value();
    client::Transaction change = store->NewTransaction();
    change.RequireUnchanged(page).Put(page.entries.at(2099).key, "changed");
    EXPECT_TRUE(change.Commit().ok());
    EXPECT_EQ(change.Commit().error().reason, v1::INVALID_UPDATE_VERSION);
  }
  auto lock = store->Acquire({.key = "k/lock"}).value();
  EXPECT_EQ(store->DeletePrefix("k/", lock.get()).value(), 2100);
  EXPECT_EQ(store->Count({.prefix = "k/"}).value(), 1);
}

TEST_F(StoreTest, ErrorsAndCachesHaveTheNumberOfWrites) {
  Cluster cluster({.controllers = 1});
  cluster.StartAll();
  const auto store = Open(cluster);
  const int64_t created = store->Put("k", "1").value();
  ASSERT_TRUE(store->Put("k", "2", {.ttl = std::chrono::hours(1)}).ok());
  EXPECT_EQ(store->Put("k", "3", {.expected_writes = 1}).error().metadata.at("write_count"), "2");
  EXPECT_GT(store->Stat("k").value()->expires_in, seconds(3000));
  EXPECT_FALSE(store->Delete("k", {.ttl = seconds(1)}).ok());

  client::MetadataCache cache;
  client::MetadataWatcher watcher(store->client().endpoints(), {}, cache);
  watcher.Start();
  ASSERT_TRUE(cache.AwaitPosition(*store->client().last_position(), kPatience));
  const client::CachedEntry cached = *cache.Snapshot()->entries.at("k");
  EXPECT_EQ(cached.created_version, created);
  EXPECT_EQ(cached.write_count, 2);
  EXPECT_TRUE(cached.expires);
}

}  // namespace
}  // namespace kvorum::testing
