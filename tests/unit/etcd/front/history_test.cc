// Compares reads of the past with a plain map for each revision, through compactions and snapshots.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "server/etcd/front/range_scan.h"
#include "server/etcd/front/watch_events.h"
#include "server/metadata/restored_image.h"
#include "server/metadata/tenants/range_reader.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class HistoryTest : public TenantWorld, public ::testing::WithParamInterface<uint64_t> {
 protected:
  // With two of the seeds, many revisions take several records.
  HistoryTest() { slice_ = static_cast<int32_t>(GetParam()) - 1; }

  struct Version {
    std::string value;
    Revision created{0};
    Revision modified{0};
    LeaseId lease{0};
  };
  using State = std::map<std::string, Version>;
  using Row = std::tuple<std::string, std::string, Revision, Revision>;

  std::string AnyKey() {
    constexpr std::string_view kAlphabet("\0ab\xff", 4);
    std::string key;
    for (int64_t size = random_.Between(1, 2); size > 0; --size) {
      key += kAlphabet[random_.Below(kAlphabet.size())];
    }
    return key;
  }

  std::string AnyEnd() { return random_.OneIn(1, 3) ? "" : AnyKey(); }

  // Writes a deletion, a put or both, or ends a lease.
  void WriteAnything() {
    State next = states_.rbegin()->second;
    const Revision revision = states_.rbegin()->first + 1;
    v1::TenantWrite write;
    size_t changes = 0;
    if (random_.OneIn(1, 20)) {
      write.set_revoke_lease(1);
      changes =
          std::erase_if(next, [](const auto& entry) { return entry.second.lease == LeaseId(1); });
    } else if (random_.OneIn(1, 4)) {
      const std::string key = AnyKey();
      const std::string end = AnyEnd();
      AddDeletion(write, key, end);
      changes = std::erase_if(
          next, [&](const auto& entry) { return KeyRange{key, end}.Contains(entry.first); });
    }
    if (!write.has_revoke_lease() && random_.OneIn(4, 5)) {
      const std::string key = AnyKey();
      Version& version = next.try_emplace(key, Version{.created = revision}).first->second;
      version = {AnyKey(), version.created, revision, LeaseId(random_.Between(0, 1))};
      AddPut(write, key, version.value, version.lease.value());
      ++changes;
    }
    GrantLease(LeaseId(1).value());
    if (write.command_case() != v1::TenantWrite::COMMAND_NOT_SET) {
      ASSERT_EQ(Write(write), v1::TENANT_ERROR_NONE);
    }
    if (changes > 0) {
      states_[revision] = next;
    }
    ASSERT_EQ(keyspace().revision(), states_.rbegin()->first);
  }

  void Trim() {
    v1::MetadataRecord record;
    const Revision bound =
        Revision(random_.Between((std::max<Revision>(keyspace().trimmed(), Revision(1))).value(),
                                 keyspace().revision().value()));
    record.mutable_tenant_compaction()->set_tenant_id(tenant().id().value());
    record.mutable_tenant_compaction()->set_compacted(bound.value());
    record.mutable_tenant_compaction()->set_trimmed(bound.value());
    world_.Apply({record});
  }

  Revision AnyRevision() {
    return Revision(random_.Between((std::max<Revision>(keyspace().trimmed(), Revision(1))).value(),
                                    keyspace().revision().value()));
  }

  static std::vector<Row> Expected(const State& state, const etcdserverpb::RangeRequest& request) {
    std::vector<Row> rows;
    for (const auto& [key, version] : state) {
      if (KeyRange{request.key(), request.range_end()}.Contains(key)) {
        rows.emplace_back(key, version.value, version.created, version.modified);
      }
    }
    if (request.sort_target() == etcdserverpb::RangeRequest::VALUE) {
      std::ranges::stable_sort(rows, std::greater(),
                               [](const Row& row) { return std::get<1>(row); });
    } else if (request.sort_order() == etcdserverpb::RangeRequest::DESCEND) {
      std::ranges::reverse(rows);
    }
    return rows;
  }

  // Writes continue between the slices of the read.
  void CheckAnyRange() {
    etcdserverpb::RangeRequest request;
    request.set_key(AnyKey());
    request.set_range_end(AnyEnd());
    request.set_limit(random_.Between(0, 3));
    if (random_.OneIn(2, 3)) {
      request.set_sort_order(etcdserverpb::RangeRequest::DESCEND);
      request.set_sort_target(random_.OneIn(1, 2) ? etcdserverpb::RangeRequest::VALUE
                                                  : etcdserverpb::RangeRequest::KEY);
    }
    const Revision revision = AnyRevision();
    etcd::RangeScan scan(request, {request.key(), request.range_end()}, Place::After(revision));
    for (Work budget(3); !scan.Step(keyspace(), budget); budget = Work(3)) {
      if (random_.OneIn(1, 4)) {
        WriteAnything();
      }
    }
    std::vector<Row> expected = Expected(states_.at(revision), request);
    std::string tail;
    scan.AppendTail(tail);
    etcdserverpb::RangeResponse response;
    ASSERT_TRUE(response.ParseFromString(tail));
    EXPECT_EQ(response.count(), static_cast<int64_t>(expected.size()));
    EXPECT_EQ(response.more(), request.limit() > 0 && request.limit() < response.count());
    expected.resize(response.more() ? request.limit() : expected.size());
    std::vector<Row> found;
    for (const KeyVersion& version : scan.keys()) {
      found.emplace_back(version.key(), version.value(), version.fields().create_revision,
                         version.fields().mod_revision);
    }
    ASSERT_EQ(found, expected) << "at " << revision << ": " << request.ShortDebugString();
  }

  // The events turn the state before the first revision into the newest one.
  void CheckAnyWatch() {
    const Revision first = AnyRevision();
    etcd::Watch watch{.key = AnyKey(),
                      .range_end = AnyEnd(),
                      .cursor = Place::After(first),
                      .with_previous = true,
                      .may_fragment = random_.OneIn(1, 2)};
    State state = states_.at(first);
    for (Revision continued = Revision(0), covered = first;
         watch.cursor.revision <= keyspace().revision();) {
      etcd::WatchEvents found(watch, /*fragment_bytes=*/60, continued);
      for (Work budget; !found.Measure(keyspace(), budget = Work(random_.Between(1, 12)));) {
      }
      std::string message;
      for (Work budget; found.size() > 0;) {
        found.TakePart(keyspace(), budget = Work(1), message);
      }
      etcdserverpb::WatchResponse response;
      ASSERT_TRUE(response.ParseFromString(message));
      for (const mvccpb::Event& event : response.events()) {
        const mvccpb::KeyValue& kv = event.kv();
        ASSERT_TRUE(kv.mod_revision() > covered.value() &&
                    kv.mod_revision() <= found.revision().value());
        ASSERT_EQ(event.prev_kv().mod_revision(), state[kv.key()].modified.value());
        state[kv.key()].modified =
            Revision(event.type() == mvccpb::Event::PUT ? kv.mod_revision() : 0);
      }
      ASSERT_GT(found.end(), watch.cursor);
      watch.cursor = found.end();
      continued = found.is_fragment() ? found.revision() : Revision(0);
      covered = found.revision() - (found.is_fragment() ? 1 : 0);
    }
    for (const auto& [key, version] : states_.rbegin()->second) {
      EXPECT_TRUE(!watch.range().Contains(key) || state[key].modified == version.modified);
    }
  }

  struct Scanned {
    std::vector<KeyVersion> keys;
    int64_t count = 0;
    int64_t work = 0;
  };

  // Reads all keys in small slices, and checks that none of them overruns its budget by much.
  Scanned ScanAll(const etcdserverpb::RangeRequest& request, Revision revision) {
    constexpr int64_t kTinySlice = 10;
    etcd::RangeScan scan(request, {"k", "l"}, Place::After(revision));
    Scanned result;
    for (bool is_done = false; !is_done;) {
      Work budget(kTinySlice);
      is_done = scan.Step(keyspace(), budget);
      EXPECT_GT(budget.units(), -kTinySlice);
      result.work += kTinySlice - budget.units();
    }
    std::string tail;
    scan.AppendTail(tail);
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(response.ParseFromString(tail));
    result.keys = scan.keys();
    result.count = response.count();
    return result;
  }

  Random random_{GetParam()};
  std::map<Revision, State> states_ = {{Revision(1), {}}};
};

TEST_P(HistoryTest, ReadsAndWatchesEqualTheModel) {
  for (int step = 0; step < 400 && !HasFailure(); ++step) {
    WriteAnything();
    CheckAnyRange();
    CheckAnyRange();
    CheckAnyWatch();
    if (random_.OneIn(1, 60)) {
      Trim();
    }
    if (random_.OneIn(1, 20)) {
      const auto loaded = Reload(world_.shared_image());
      ASSERT_EQ(loaded->StateHash(), world_.image().StateHash());
      const Keyspace& copy = loaded->tenants().FindByName("app")->keyspace;
      ASSERT_EQ(copy.history_bytes(), keyspace().history_bytes());
      ASSERT_EQ(copy.landmarks().size(), keyspace().landmarks().size());
      world_.GoOnFrom(loaded);
      keyspace().keys().CheckStructure();
      keyspace().changes().CheckStructure();
    }
  }
}

TEST_P(HistoryTest, ABackupHasTheKeysAndLeasesButNoChanges) {
  for (int step = 0; step < 50; ++step) {
    WriteAnything();
  }
  const auto backup = ImageForBackup(world_.shared_image());
  const auto loaded = Reload(backup);
  EXPECT_EQ(loaded->StateHash(), backup->StateHash());
  const auto restored = RestoredImage(loaded, RestoredBrokers::kHeldBack, 1'800'000'000).value();
  const Keyspace& copy = restored->tenants().FindByName("app")->keyspace;
  EXPECT_TRUE(copy.changes().empty());
  EXPECT_EQ(copy.compacted(), keyspace().revision());
  EXPECT_EQ(copy.bytes(), keyspace().bytes());
  EXPECT_EQ(copy.leases().size(), keyspace().leases().size());
  EXPECT_FALSE(keyspace().changes().empty());
}

TEST_P(HistoryTest, LoadedKeysShareOnlyEqualVersionsWithTheTwin) {
  for (const char* key : {"other fields", "other value", "same"}) {
    ASSERT_EQ(Put(key, "value"), v1::TENANT_ERROR_NONE);
  }
  v1::MetadataRecord record;
  v1::TenantContentRecord& content = *record.mutable_tenant_content();
  content.set_tenant_id(tenant().id().value());
  for (const auto& [key, version] : keyspace().keys()) {
    version.ToRecord(*content.add_keys());
  }
  content.mutable_keys(0)->set_version(7);
  content.mutable_keys(1)->set_value("other");
  MetadataDelta delta(world_.image(), /*twin=*/&world_.image());
  delta.Replay(record, world_.image().provenance().end_offset - 1);
  const auto loaded = delta.Apply(world_.image().provenance());
  const Keyspace::Keys& keys = loaded->tenants().FindByName("app")->keyspace.keys();
  EXPECT_EQ(keys.Find("other fields")->fields().version, 7);
  EXPECT_EQ(keys.Find("other value")->value(), "other");
  EXPECT_TRUE(keys.Find("same")->value().data() == keyspace().keys().Find("same")->value().data());
}

TEST_P(HistoryTest, APastReadOfAHotKeyTakesFewSteps) {
  for (int i = 2; i <= 2'000; ++i) {
    ASSERT_EQ(Put("hot", std::to_string(i)), v1::TENANT_ERROR_NONE);
  }
  world_.GoOnFrom(Reload(world_.shared_image()));
  for (int i = 0; i < 100; ++i) {
    const Revision revision = Revision(random_.Between(2, 2'000));
    RangeReader reader(keyspace(), {"hot", ""}, Place::After(revision));
    ASSERT_TRUE(reader.Next());
    EXPECT_EQ(reader.version()->value(), std::to_string(revision.value()));
    EXPECT_LT(reader.work().units(), 20);
  }
}

TEST_P(HistoryTest, DescendingKeysNeedNoSorting) {
  const int count = 2'000 + static_cast<int>(GetParam());
  Fill(count);
  etcdserverpb::RangeRequest request;
  request.set_sort_order(etcdserverpb::RangeRequest::DESCEND);
  for (const int limit : {0, 1, 500}) {
    request.set_limit(limit);
    const Scanned scanned = ScanAll(request, keyspace().revision());
    EXPECT_EQ(scanned.count, count);
    ASSERT_EQ(std::ssize(scanned.keys), limit == 0 ? count : limit);
    for (int i = 0; i < std::ssize(scanned.keys); ++i) {
      ASSERT_EQ(scanned.keys[i].key(), fmt::format("k{:06}", count - 1 - i));
    }
    EXPECT_LE(scanned.work, limit == 0 ? count + count / 100 : 2 * (limit + 1));
  }
}

TEST_P(HistoryTest, APastPageTakesOneStepForEachDeletedKey) {
  constexpr int kCount = 2'000;
  Fill(kCount);
  const Revision revision = keyspace().revision();
  ASSERT_EQ(Delete("k", "l"), v1::TENANT_ERROR_NONE);
  etcdserverpb::RangeRequest request;
  request.set_limit(10);
  const Scanned scanned = ScanAll(request, revision);
  EXPECT_EQ(scanned.keys.size(), 10);
  EXPECT_EQ(scanned.count, kCount);
  EXPECT_LE(scanned.work, kCount);
}

INSTANTIATE_TEST_SUITE_P(Seeds, HistoryTest, ::testing::Values(1, 2, 3));

}  // namespace
}  // namespace kvorum::tenants
