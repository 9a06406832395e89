// Lists, preconditions and deletions of ranges (metadata rules E1 to E3).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "server/commands/entries/entry_scan.h"
#include "server/metadata/record_codec.h"
#include "tests/unit/commands/store_world.h"

namespace kvorum {
namespace {

class EntryRangesTest : public StoreWorld {
 protected:
  using Items = std::vector<std::string>;

  // Adds the position, as the node does.
  v1::Precondition Unchanged(const v1::ListEntriesResponse& page) const {
    v1::Precondition precondition;
    *precondition.mutable_range() = page.state();
    precondition.mutable_range()->mutable_position()->set_offset(world_.next_offset().value());
    return precondition;
  }

  std::string DrawText(uint64_t max_size) {
    const Items letters = {"a", "b", "/", " ", "é"};
    std::string text;
    for (uint64_t size = random_.Below(max_size + 1); size > 0; --size) {
      text += letters[random_.Below(letters.size())];
    }
    return text;
  }

  v1::ListEntriesRequest DrawList() {
    v1::ListEntriesRequest request;
    request.set_prefix(DrawText(1));
    v1::ListSelection& selection = *request.mutable_selection();
    selection.set_start(random_.OneIn(1, 2) ? DrawText(3) : "");
    selection.set_end(random_.OneIn(1, 2) ? DrawText(3) : "");
    selection.set_reverse(random_.OneIn(1, 2));
    selection.set_delimiter(random_.OneIn(1, 3) ? DrawText(2) : "");
    selection.set_count_only(random_.OneIn(1, 5));
    const auto size = static_cast<int32_t>(random_.Between(1, 6));
    random_.OneIn(1, 2) ? selection.set_limit(size) : request.mutable_page()->set_page_size(size);
    return request;
  }

  static Items Expected(const std::set<std::string>& keys, const v1::ListEntriesRequest& request) {
    const v1::ListSelection& selection = request.selection();
    std::set<std::string> items;
    for (const std::string& key : keys) {
      if (key.starts_with(request.prefix()) && key >= selection.start() &&
          (selection.end().empty() || key < selection.end())) {
        const std::string& delimiter = selection.delimiter();
        const size_t at =
            delimiter.empty() ? std::string::npos : key.find(delimiter, request.prefix().size());
        items.insert(at == std::string::npos ? key : key.substr(0, at + delimiter.size()));
      }
    }
    return selection.reverse() ? Items(items.rbegin(), items.rend())
                               : Items(items.begin(), items.end());
  }

  std::vector<v1::ListEntriesResponse> ReadPages(v1::ListEntriesRequest request,
                                                 const Authorizer* viewer = nullptr) const {
    std::vector<v1::ListEntriesResponse> pages;
    do {
      const v1::ListEntriesResponse& page =
          pages.emplace_back(Query({.image = world_.image(), .viewer = viewer}, request).value());
      if (request.selection().limit() > 0) {
        EXPECT_EQ(page.page().next_page_token(), "");
        request.mutable_selection()->set_after(page.next_after());
      } else {
        request.mutable_page()->set_page_token(page.page().next_page_token());
      }
    } while (!request.selection().after().empty() || !request.page().page_token().empty());
    return pages;
  }

  void ExpectListed(const std::set<std::string>& keys, const v1::ListEntriesRequest& request,
                    const Authorizer* viewer) const {
    Items items;
    int64_t count = 0;
    for (const v1::ListEntriesResponse& page : ReadPages(request, viewer)) {
      std::set<std::string> sorted(page.prefixes().begin(), page.prefixes().end());
      for (const v1::Entry& entry : page.entries()) {
        sorted.insert(entry.key());
      }
      request.selection().reverse() ? items.insert(items.end(), sorted.rbegin(), sorted.rend())
                                    : items.insert(items.end(), sorted.begin(), sorted.end());
      count += page.count();
      EXPECT_EQ(page.has_state(), viewer == nullptr && request.selection().delimiter().empty());
    }
    const Items expected = Expected(keys, request);
    EXPECT_EQ(count, std::ssize(expected)) << request.ShortDebugString();
    EXPECT_EQ(items, request.selection().count_only() ? Items() : expected)
        << request.ShortDebugString();
  }

  std::set<std::string> PutDrawnKeys(int count) {
    std::set<std::string> keys;
    for (int i = 0; i < count; ++i) {
      keys.insert(DrawText(4));
    }
    keys.erase("");
    PutAll({keys.begin(), keys.end()});
    return keys;
  }

  Random random_{1};
};

TEST_F(EntryRangesTest, ListsAgreeWithASortedSet) {
  ASSERT_TRUE(world_.Run(PutOf("a", "v", "next")).ok());
  const std::set<std::string> keys = PutDrawnKeys(120);
  for (int i = 0; i < 200; ++i) {
    ExpectListed(keys, DrawList(), nullptr);
  }
}

TEST_F(EntryRangesTest, ListsShowOnlyVisibleEntriesAndTheirPrefixes) {
  std::set<std::string> keys = PutDrawnKeys(600);
  Grant(v1::ACL_OPERATION_READ, "/a/*");
  Grant(v1::ACL_OPERATION_READ, "/bé*");
  std::erase_if(keys, [](const std::string& key) {
    return !key.starts_with("a/") && !key.starts_with("bé");
  });
  ASSERT_GT(keys.size(), 3U);
  const Authorizer viewer(world_.image().acls(), *alice_);
  for (int i = 0; i < 100; ++i) {
    ExpectListed(keys, DrawList(), &viewer);
  }
}

TEST_F(EntryRangesTest, ListsAgreeWithTheAuthorizerUnderRandomAcls) {
  const std::set<std::string> keys = PutDrawnKeys(200);
  for (int round = 0; round < 30; ++round) {
    const std::string name = "/a" + DrawText(2) + (random_.OneIn(1, 2) ? "*" : "");
    v1::AclBinding acl =
        AllowUser("alice", v1::ACL_OPERATION_ALL, v1::ACL_RESOURCE_TYPE_ENTRY, name);
    if (name.size() > 4 && random_.OneIn(1, 2)) {
      acl.set_permission(v1::ACL_PERMISSION_DENY);
    }
    ASSERT_TRUE(world_.Run(CreateAcls({acl})).ok());
    const Authorizer viewer(world_.image().acls(), *alice_);
    std::set<std::string> visible = keys;
    std::erase_if(visible, [&](const std::string& key) {
      return !viewer.Allows(v1::ACL_OPERATION_READ, v1::ACL_RESOURCE_TYPE_ENTRY, "/" + key);
    });
    for (int i = 0; i < 6; ++i) {
      ExpectListed(visible, DrawList(), &viewer);
    }
  }
}

TEST_F(EntryRangesTest, ListSkipsADeniedPrefixAndEndsAPageAfterTooManyChecks) {
  PutAll({"a", "z"});
  for (int64_t i = 0; i <= kMaxCheckedKeys; ++i) {
    v1::MetadataRecord record;
    record.mutable_entry()->set_key("secret/" + std::to_string(i));
    record.mutable_entry()->set_version(world_.context().next_offset.value());
    world_.Apply({record});
  }
  Grant(v1::ACL_OPERATION_READ, "/*");
  const auto list = [&](bool is_reverse) {
    v1::ListEntriesRequest request;
    request.mutable_selection()->set_count_only(true);
    request.mutable_selection()->set_reverse(is_reverse);
    const Authorizer viewer(world_.image().acls(), *alice_);
    return Query({.image = world_.image(), .viewer = &viewer}, request).value();
  };
  EXPECT_EQ(list(false).count(), kMaxCheckedKeys);
  v1::AclBinding denial =
      AllowUser("alice", v1::ACL_OPERATION_ALL, v1::ACL_RESOURCE_TYPE_ENTRY, "/secret/*");
  denial.set_permission(v1::ACL_PERMISSION_DENY);
  ASSERT_TRUE(world_.Run(CreateAcls({denial})).ok());
  for (const bool is_reverse : {false, true}) {
    EXPECT_EQ(list(is_reverse).count(), 2);
    EXPECT_EQ(list(is_reverse).page().next_page_token(), "");
  }
}

TEST_F(EntryRangesTest, PreconditionsOfThePagesDetectExactlyTheChangesInTheRange) {
  std::set<std::string> keys = PutDrawnKeys(40);
  int conflicts = 0;
  for (int i = 0; i < 150; ++i) {
    v1::ListEntriesRequest request = DrawList();
    request.mutable_selection()->clear_delimiter();
    std::vector<v1::Precondition> preconditions;
    for (const v1::ListEntriesResponse& page : ReadPages(request)) {
      preconditions.push_back(Unchanged(page));
    }
    const std::string key =
        random_.OneIn(1, 2)
            ? "a" + DrawText(3)
            : *std::next(keys.begin(), static_cast<int64_t>(random_.Below(keys.size())));
    if (keys.insert(key).second || random_.OneIn(1, 2)) {
      PutAll({key});
    } else {
      Remove(key);
      keys.erase(key);
    }
    const auto failed =
        std::ranges::count_if(preconditions, [&](const auto& one) { return !Require(one).ok(); });
    EXPECT_EQ(failed, std::ssize(Expected({key}, request)))
        << key << " in " << request.ShortDebugString();
    conflicts += static_cast<int>(failed);
  }
  EXPECT_GT(conflicts, 20);
}

TEST_F(EntryRangesTest, PreconditionDetectsAReplacementAndAnotherGeneration) {
  PutAll({"a", "b"});
  v1::Precondition unchanged = Unchanged(world_.Read(v1::ListEntriesRequest()).value());
  PutAll({"c"});
  Remove("c");
  EXPECT_TRUE(Require(unchanged).ok()) << "the range is as it was";
  unchanged.mutable_range()->mutable_position()->set_generation(7);
  EXPECT_THAT(Require(unchanged), HasReason(ErrorReason::INVALID_UPDATE_VERSION));
  unchanged.mutable_range()->mutable_position()->set_generation(0);
  Remove("a");
  PutAll({"c"});
  EXPECT_THAT(Require(unchanged), HasReason(ErrorReason::INVALID_UPDATE_VERSION));
}

TEST_F(EntryRangesTest, TransactionExaminesALimitedNumberOfEntries) {
  for (int i = 0; i < 101; ++i) {
    PutAll({std::to_string(i)});
  }
  v1::CommitRequest request;
  *request.add_operations()->mutable_put_entry() = PutOf("k");
  const v1::Precondition unchanged = Unchanged(world_.Read(v1::ListEntriesRequest()).value());
  for (int i = 0; i < 1'000; ++i) {
    *request.add_preconditions() = unchanged;
  }
  EXPECT_THAT(world_.Plan(request), HasReason(ErrorReason::POLICY_VIOLATION));
}

TEST_F(EntryRangesTest, RangeDeletionSkipsLocks) {
  PutAll({"a", "d/1", "d/3", "d/4", "e"});
  ASSERT_TRUE(Lock("d/2").ok());
  v1::DeleteEntriesRequest request;
  request.mutable_range()->set_prefix("d/");
  request.mutable_range()->set_end("d/4");
  const v1::DeleteEntriesResponse response = world_.Run(request).value();
  EXPECT_EQ(response.deleted_count(), 2);
  EXPECT_EQ(response.skipped_lock_count(), 1);
  ExpectListed({"a", "d/2", "d/4", "e"}, {}, nullptr);
}

TEST_F(EntryRangesTest, RangeDeletionFailsAboveOneCommit) {
  std::vector<v1::MetadataRecord> records(kMaxRecordsPerBatch + 1);
  for (size_t i = 0; i < records.size(); ++i) {
    records[i].mutable_entry()->set_key(std::to_string(i));
    records[i].mutable_entry()->set_version(1);
  }
  world_.Apply(records);
  v1::DeleteEntriesRequest request;
  request.mutable_range();
  EXPECT_THAT(world_.Plan(request), HasReason(ErrorReason::POLICY_VIOLATION));
  Remove("0");
  EXPECT_EQ(world_.Plan(request)->records.size(), kMaxRecordsPerBatch);
}

TEST_F(EntryRangesTest, DeletionByNameIgnoresMissingAndRepeatedKeysButNotLocks) {
  PutAll({"a"});
  ASSERT_TRUE(Lock("lock").ok());
  v1::DeleteEntriesRequest request;
  EXPECT_THAT(world_.Plan(request), HasReason(ErrorReason::INVALID_REQUEST));
  for (const char* key : {"a", "missing", "a"}) {
    request.add_names()->set_key(key);
  }
  EXPECT_EQ(world_.Run(request)->deleted_count(), 1);
  request.add_names()->set_key("lock");
  EXPECT_THAT(world_.Plan(request), HasReason(ErrorReason::ENTRY_LOCKED));
}

TEST_F(EntryRangesTest, RangesNeedPermissionsOnTheWholePrefix) {
  Grant(v1::ACL_OPERATION_DELETE, "/d/*");
  v1::DeleteEntriesRequest deletion;
  v1::CommitRequest transaction;
  v1::KeyRange& guarded = *transaction.add_preconditions()->mutable_range()->mutable_range();
  for (const auto& [prefix, is_allowed] : {std::pair("d/", true), std::pair("d", false)}) {
    deletion.mutable_range()->set_prefix(prefix);
    guarded.set_prefix(prefix);
    EXPECT_EQ(Check(deletion).status.ok(), is_allowed) << prefix;
    EXPECT_EQ(Check(transaction).status.ok(), is_allowed) << prefix;
  }
}

TEST_F(EntryRangesTest, ManyKeysHaveTheirOwnResultsAndStopAtOneMebibyte) {
  ASSERT_TRUE(world_.Run(PutOf("large", std::string(kMaxEntryValueBytes, 'v'))).ok());
  PutAll({"secret"});
  Grant(v1::ACL_OPERATION_READ, "/l*");
  v1::GetEntriesRequest request;
  for (const char* key : {"large", "lost", "secret", "large", "last"}) {
    request.add_names()->set_key(key);
  }
  const AuthorizationResult decision = Check(request);
  const auto response =
      Query({.image = world_.image(), .refused = &decision.items}, request).value();
  ASSERT_EQ(response.results_size(), 3);
  EXPECT_EQ(response.results(0).entry().value().size(), kMaxEntryValueBytes);
  EXPECT_THAT(response.results(1).status(), ItemHasReason(ErrorReason::UNKNOWN_KEY));
  EXPECT_THAT(response.results(2).status(), ItemHasReason(ErrorReason::ENTRY_AUTHORIZATION_FAILED));
  EXPECT_FALSE(response.results(2).has_entry());
  ASSERT_EQ(response.unread_size(), 2);
  EXPECT_EQ(response.unread(1).key(), "last");
}

}  // namespace
}  // namespace kvorum
