// Statistics, sizes and limits of entries (metadata rules E4, E6 and E7).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/metadata/image_writer.h"
#include "storage/types/snapshot_manifest.h"
#include "tests/unit/commands/store_world.h"

namespace kvorum {
namespace {

class EntryLimitsTest : public StoreWorld {
 protected:
  using Limits = v1::EntryLimitsRecord;

  int64_t LimitCount(Limits::Scope scope, int64_t count, const std::string& name_space = "") {
    v1::AlterEntryLimitsRequest request;
    request.set_scope(scope);
    request.set_namespace_(name_space);
    request.set_max_entry_count(count);
    return world_.Run(request).value().max_entry_count();
  }
  absl::Status RequireWrites(const std::string& key, int64_t count) {
    v1::Precondition precondition;
    precondition.mutable_entry_writes()->set_key(key);
    precondition.mutable_entry_writes()->set_write_count(count);
    return Require(precondition);
  }
};

TEST_F(EntryLimitsTest, StatisticsCoverTheWritesSinceTheCreation) {
  const int64_t created = world_.Run(PutOf("k"))->version();
  CommandContext later = world_.context();
  later.wall_ms = 5'000;
  const auto second = Execute(later, PutOf("k")).value();
  world_.Apply(second.records);
  for (const v1::EntryStats& stats : {second.response.stats(), Fetch("k")->entry().stats()}) {
    EXPECT_EQ(stats.created_version(), created);
    EXPECT_EQ(stats.write_count(), 2);
    EXPECT_EQ(stats.created_ms(), 1'000);
    EXPECT_EQ(stats.modified_ms(), 5'000);
  }
  EXPECT_TRUE(RequireWrites("k", 2).ok());
  EXPECT_EQ(GetErrorFacts(RequireWrites("k", 1))["write_count"], "2");
  Remove("k");
  EXPECT_TRUE(RequireWrites("k", 0).ok());
  EXPECT_EQ(world_.Run(PutOf("k"))->stats().write_count(), 1);
}

TEST_F(EntryLimitsTest, EntryFromAnEarlierLevelCountsAsCreatedByItsLastWrite) {
  PutAll({"k", "k"});
  SetLevel(9);  // an earlier release's downgrade, which drops the statistics
  const int64_t version = Fetch("k")->entry().version();
  SetLevel(kMinMetadataLevel);
  EXPECT_TRUE(RequireWrites("k", 1).ok());
  const v1::EntryStats stats = world_.Run(PutOf("k"))->stats();
  EXPECT_EQ(stats.created_version(), version);
  EXPECT_EQ(stats.write_count(), 2);
  EXPECT_EQ(stats.created_ms(), 0);
}

TEST_F(EntryLimitsTest, LargestEntryFitsIntoASnapshotChunk) {
  const std::string value(kMaxEntryValueBytes, 'v');
  ASSERT_TRUE(world_
                  .Run(PutOf(std::string(kMaxEntryKeyBytes, 'k'), value,
                             std::string(kMaxEntryNamespaceBytes, 'n')))
                  .ok());
  ImageChunker chunker(world_.shared_image(), Audience::kControllers, 256 << 10);
  while (const auto chunk = chunker.Next()) {
    EXPECT_LE(chunk->size(), kMaxSnapshotChunkBytes);
  }
  EXPECT_THAT(world_.Run(PutOf("k", value + "v")), HasReason(ErrorReason::VALUE_TOO_LARGE));
  EXPECT_THAT(Lock("k", "", std::string(kMaxSmallValueBytes + 1, 'v')),
              HasReason(ErrorReason::VALUE_TOO_LARGE));
}

TEST_F(EntryLimitsTest, NamespaceLimitOverridesTheDefaultAndRefusesOnlyGrowth) {
  PutAll({"a", "b"});
  EXPECT_EQ(LimitCount(Limits::SCOPE_EACH_NAMESPACE, 1), 1);
  EXPECT_THAT(world_.Run(PutOf("c")), HasReason(ErrorReason::LIMIT_EXCEEDED));
  PutAll({"a"});
  EXPECT_EQ(LimitCount(Limits::SCOPE_NAMESPACE, 3), 3);
  PutAll({"c"});
  const auto listed = world_.Read(v1::ListEntryNamespacesRequest()).value();
  EXPECT_EQ(listed.namespaces(0).max_entry_count(), 3);
  EXPECT_EQ(listed.namespaces(0).max_size_bytes(), 64 << 20);
  EXPECT_EQ(listed.store().entry_count(), 3);
  EXPECT_EQ(listed.limits_size(), 2);
  EXPECT_EQ(LimitCount(Limits::SCOPE_NAMESPACE, 0), 1);
  EXPECT_EQ(LimitCount(Limits::SCOPE_EACH_NAMESPACE, 0), 100'000);
  EXPECT_EQ(world_.image().store().state_hash, 0U);
}

TEST_F(EntryLimitsTest, FullStoreGrantsEachNamespaceItsReserveOfLocks) {
  world_.limits().reserved_locks_per_namespace = 2;
  world_.limits().max_entry_namespaces = 1;
  PutAll({"a"});
  LimitCount(Limits::SCOPE_STORE, 1);
  EXPECT_TRUE(Lock("first").ok());
  EXPECT_TRUE(Lock("second").ok());
  EXPECT_THAT(Lock("third"), HasReason(ErrorReason::LIMIT_EXCEEDED));
  EXPECT_TRUE(Lock("leader", "tenant").ok());
  EXPECT_THAT(world_.Run(PutOf("k", "v", "tenant")), HasReason(ErrorReason::LIMIT_EXCEEDED));
}

TEST_F(EntryLimitsTest, LimitsApplyToTheNetGrowthOfATransaction) {
  for (const Limits::Scope scope : {Limits::SCOPE_NAMESPACE, Limits::SCOPE_STORE}) {
    PutAll({"a", "b"});
    LimitCount(scope, 1);
    v1::CommitRequest request;
    *request.add_operations()->mutable_put_entry() = PutOf("a");
    *request.add_operations()->mutable_put_entry() = PutOf("c");
    *request.add_operations()->mutable_put_entry() = PutOf("d");
    request.add_operations()->mutable_delete_entry()->set_key("a");
    const absl::Status refusal = world_.Run(request).status();
    EXPECT_THAT(refusal, HasReason(ErrorReason::LIMIT_EXCEEDED));
    EXPECT_EQ(GetErrorFacts(refusal)["operation_index"], "1");
    request.add_operations()->mutable_delete_entry()->set_key("b");
    EXPECT_TRUE(world_.Run(request).ok());
    LimitCount(scope, 0);
    Remove("c");
    Remove("d");
  }
}

TEST_F(EntryLimitsTest, AddingATimeToLiveNeedsDelete) {
  Grant(v1::ACL_OPERATION_WRITE, "/k");
  EXPECT_TRUE(Check(ExpiringPutOf("k", 5)).status.ok()) << "the key is new";
  ASSERT_TRUE(world_.Run(ExpiringPutOf("k", 5)).ok());
  EXPECT_TRUE(Check(ExpiringPutOf("k", 5)).status.ok()) << "it expires anyway";
  PutAll({"k"});
  EXPECT_THAT(MessageOf(Check(ExpiringPutOf("k", 5)).status), testing::HasSubstr("needs DELETE"));
}

}  // namespace
}  // namespace kvorum
