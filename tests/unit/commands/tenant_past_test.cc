// An operator's reads of a tenant's past, and the guards of an undo.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class TenantPastTest : public TenantWorld {
 protected:
  // Each key comes with the revision that it must have now.
  absl::Status Undo(int64_t revision, std::initializer_list<std::pair<std::string, int>> keys) {
    v1::UndoTenantRequest request;
    request.set_name("app");
    request.set_revision(revision);
    for (const auto& [key, mod_revision] : keys) {
      v1::UndoTenantRequest::Key& added = *request.add_keys();
      added.set_key(key);
      added.set_mod_revision(mod_revision);
    }
    return world_.Run(request).status();
  }

  std::string Contents() const {
    std::string text;
    for (const auto& [key, version] : keyspace().keys()) {
      text += fmt::format("{}={} ", key, version.value());
    }
    return text;
  }
};

TEST_F(TenantPastTest, AnUndoIsOneRevisionOrNothing) {
  ASSERT_EQ(Put("a", "1"), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Put("b", "1"), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Delete("a"), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Put("b", "2"), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Put("c", "2"), v1::TENANT_ERROR_NONE);
  TrimTo(4);
  EXPECT_EQ(GetErrorReason(Undo(3, {{"a", 0}, {"b", 3}})), ErrorReason::INVALID_UPDATE_VERSION);
  EXPECT_EQ(GetErrorReason(Undo(3, {{"a", 0}, {"a", 0}})), ErrorReason::INVALID_REQUEST);
  EXPECT_EQ(GetErrorReason(Undo(2, {{"a", 0}})), ErrorReason::POSITION_DISCARDED);
  EXPECT_EQ(GetErrorReason(Undo(7, {{"a", 0}})), ErrorReason::INVALID_REQUEST);
  EXPECT_EQ(Contents(), "b=2 c=2 ");
  ASSERT_EQ(Undo(3, {{"a", 0}, {"b", 5}, {"c", 6}}), absl::OkStatus());
  EXPECT_EQ(Contents(), "a=1 b=1 ");
  EXPECT_EQ(keyspace().revision(), Revision(7));
}

TEST_F(TenantPastTest, AKeyWithALeaseThenOrNowIsRefused) {
  ASSERT_EQ(GrantLease(1), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Put("then", "", 1), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Delete("then"), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Put("now", "", 1), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(GetErrorReason(Undo(2, {{"then", 0}})), ErrorReason::INVALID_REQUEST);
  EXPECT_EQ(GetErrorReason(Undo(2, {{"now", 4}})), ErrorReason::INVALID_REQUEST);
}

TEST_F(TenantPastTest, AnUndoObeysTheLimitsAndWaitsForAnOpenRevision) {
  for (const char* key : {"a", "b"}) {
    ASSERT_EQ(Put(key, std::string(2 << 20, 'v')), v1::TENANT_ERROR_NONE);
  }
  ASSERT_EQ(Delete("a", "c"), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(GetErrorReason(Undo(3, {{"a", 0}, {"b", 0}})), ErrorReason::LIMIT_EXCEEDED);
  Limit(1 << 20, 0);
  EXPECT_EQ(GetErrorReason(Undo(3, {{"a", 0}})), ErrorReason::LIMIT_EXCEEDED);
  Fill(100);
  slice_ = 10;
  v1::TenantWrite deletion;
  AddDeletion(deletion, "k", "l");
  ASSERT_EQ(BeginWrite(deletion), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(GetErrorReason(Undo(3, {{"a", 0}})), ErrorReason::CLASS_SHED);
}

TEST_F(TenantPastTest, PagesHaveEachKeyAndChangeOnceWhileWritesContinue) {
  Fill(6'000);
  v1::ReadTenantRequest read;
  read.set_name("app");
  read.set_content(v1::ReadTenantRequest::CONTENT_KEYS);
  int keys = 0;
  for (bool has_more = true; has_more;) {
    const v1::ReadTenantResponse page = world_.Read(read).value();
    ASSERT_LT(page.keys_size(), 6'000);
    for (const v1::TenantKey& key : page.keys()) {
      ASSERT_EQ(key.key(), fmt::format("k{:06}", keys++));
    }
    read.set_revision(page.revision());
    read.set_after_key(page.last_key());
    has_more = page.has_more();
    ASSERT_EQ(Delete("k", "l"), v1::TENANT_ERROR_NONE);
  }
  EXPECT_EQ(keys, 6'000);

  v1::ListTenantChangesRequest list;
  list.set_name("app");
  list.set_prefix("k001");
  int changes = 0;
  do {
    const v1::ListTenantChangesResponse page = world_.Read(list).value();
    changes += page.changes_size();
    list.set_before_revision(page.next_revision());
    list.set_before_index(page.next_index());
    ASSERT_EQ(Put("k001", ""), v1::TENANT_ERROR_NONE);
  } while (list.before_revision() != 0);
  EXPECT_EQ(changes, 2'000);
}

}  // namespace
}  // namespace kvorum::tenants
