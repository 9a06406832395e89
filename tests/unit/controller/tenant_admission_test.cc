// Tests that every producer of a tenant's records passes the guards of memory and disk.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/unit/controller/tenant_duty_fixture.h"

namespace kvorum::controller {
namespace {

class TenantAdmissionTest : public TenantDutyFixture {
 protected:
  static constexpr int64_t kValueBytes = 100'000;
  static constexpr v1::TenantError kAccepted = v1::TENANT_ERROR_NONE;
  static constexpr v1::TenantError kNoSpace = v1::TENANT_ERROR_NO_SPACE;

  // Puts large keys until one is refused, and returns their number.
  int Fill(const std::string& name = "app", int most = 200) {
    int count = 0;
    while (count < most &&
           Write(PutOf(fmt::format("k{}", count), kValueBytes), name) == kAccepted) {
      ++count;
    }
    return count;
  }

  // Fills what the large keys leave, so that not even a lease fits.
  void FillCompletely() {
    Fill();
    for (int64_t lease = 1; Write(GrantOf(lease)) == kAccepted; ++lease) {
      ASSERT_LT(lease, 1'000);
    }
  }

  static v1::ImportTenantRequest Step(const std::string& name) {
    v1::ImportTenantRequest request;
    request.set_name(name);
    request.set_import_id(1);
    return request;
  }

  static v1::ImportTenantRequest Begin(const std::string& name, int keys) {
    v1::ImportTenantRequest request = Step(name);
    request.mutable_begin()->set_revision(1);
    request.mutable_begin()->set_replace(true);
    request.mutable_begin()->mutable_size()->set_key_count(keys);
    request.mutable_begin()->mutable_size()->set_bytes(keys * (kValueBytes + 132));
    return request;
  }

  absl::Status Load(const std::string& name, int number) {
    v1::ImportTenantRequest request = Step(name);
    v1::TenantKey& key = *request.mutable_content()->add_keys();
    key.set_key(fmt::format("i{:03}", number));
    key.set_value(std::string(kValueBytes, 'v'));
    key.set_create_revision(1);
    key.set_mod_revision(1);
    key.set_version(1);
    return Run(request);
  }
};

TEST_F(TenantAdmissionTest, NewKeysAreRefusedFirstInTheLargeTenant) {
  EXPECT_EQ(Fill(), 71);  // 90% of the memory
  EXPECT_EQ(Fill("other"), 4);
}

TEST_F(TenantAdmissionTest, AFullMemoryRefusesOnlyGrowth) {
  FillCompletely();
  EXPECT_EQ(Write(PutOf("new", 1'000)), kNoSpace);
  EXPECT_EQ(Write(AuthOf(Auth::KIND_ADD_USER, "new")), kNoSpace);
  EXPECT_EQ(Write(PutOf("k0", kValueBytes)), kAccepted);
  v1::TenantWrite swap = DeletionOf("k10", "k12");
  swap.MergeFrom(DeletionOf("k10"));
  v1::TenantWrite too_large = swap;
  too_large.MergeFrom(PutOf("k11", 2 * kValueBytes + 5'000));
  EXPECT_EQ(Write(too_large), kNoSpace) << "a key is released only once";
  swap.MergeFrom(PutOf("k11", 2 * kValueBytes));
  EXPECT_EQ(Write(swap), kAccepted);
  EXPECT_EQ(Write(DeletionOf("k", "l")), kAccepted);
  EXPECT_EQ(Write(GrantOf(5'000)), kAccepted);
}

TEST_F(TenantAdmissionTest, AnUndoNeedsMemory) {
  ASSERT_EQ(Write(PutOf("lost", kValueBytes)), kAccepted);
  v1::UndoTenantRequest undo;
  undo.set_name("app");
  undo.set_revision(tenant().keyspace.revision().value());
  undo.add_keys()->set_key("lost");
  ASSERT_EQ(Write(DeletionOf("lost")), kAccepted);
  Fill();
  EXPECT_EQ(GetErrorReason(Run(undo)), ErrorReason::LIMIT_EXCEEDED);
  ASSERT_EQ(Write(DeletionOf("k0")), kAccepted);
  EXPECT_EQ(Run(undo), absl::OkStatus());
}

TEST_F(TenantAdmissionTest, AnImportIsRefusedBeforeItDeletesAnything) {
  ASSERT_EQ(Fill("app", 40), 40);
  ASSERT_EQ(Fill("other", 1), 1);
  const Offset end = log.log_end_offset();
  v1::ImportTenantRequest begin = Begin("other", 40);
  EXPECT_THAT(Run(begin).message(), ::testing::HasSubstr("needs 4.7 MiB more memory"));
  begin.mutable_options()->set_validate_only(true);
  EXPECT_EQ(GetErrorReason(Run(begin)), ErrorReason::LIMIT_EXCEEDED);
  begin.mutable_begin()->mutable_size()->set_lease_count(~uint64_t{0});
  EXPECT_EQ(GetErrorReason(Run(begin)), ErrorReason::LIMIT_EXCEEDED);
  EXPECT_EQ(log.log_end_offset(), end);
  EXPECT_EQ(Run(Begin("app", 70)), absl::OkStatus()) << "the replaced keys make room";
}

TEST_F(TenantAdmissionTest, AnImportKeepsItsMemoryFromOtherWriters) {
  ASSERT_EQ(Run(Begin("app", 50)), absl::OkStatus());
  EXPECT_EQ(GetErrorReason(Run(Begin("other", 50))), ErrorReason::LIMIT_EXCEEDED);
  EXPECT_EQ(Fill("other"), 25);
  for (int i = 0; i < 50; ++i) {
    RunFor(std::chrono::seconds(2));
    ASSERT_EQ(Load("app", i), absl::OkStatus()) << i;
  }
  EXPECT_EQ(Load("app", 49), absl::OkStatus()) << "a repeated step adds nothing";
  EXPECT_EQ(GetErrorReason(Load("app", 50)), ErrorReason::LIMIT_EXCEEDED);
}

TEST_F(TenantAdmissionTest, AnAbandonedImportReleasesItsMemory) {
  ASSERT_EQ(Run(Begin("app", 70)), absl::OkStatus());
  EXPECT_EQ(Fill("other"), 5);
  RunFor(std::chrono::seconds(61));
  EXPECT_EQ(Fill("other"), 71);
}

TEST_F(TenantAdmissionTest, AnImportWithoutASizeStopsAtTheLimit) {
  ASSERT_EQ(Run(Begin("app", 0)), absl::OkStatus());
  int loaded = 0;
  while (loaded < 200 && Load("app", loaded).ok()) {
    ++loaded;
  }
  EXPECT_EQ(loaded, 71);
}

TEST_F(TenantAdmissionTest, ThePermissionsOfEachUserCountUntilTheTenantIsDeleted) {
  const auto counted = [this] { return controller().latest()->tenants().key_memory; };
  const int64_t of_other = tenant("other").LiveMemory();
  ASSERT_EQ(Write(AuthOf(Auth::KIND_ADD_ROLE, "", "wide")), kAccepted);
  ASSERT_EQ(Write(AuthOf(Auth::KIND_GRANT_PERMISSION, "", "wide", std::string(10'000, 'k'))),
            kAccepted);
  ASSERT_EQ(Write(AuthOf(Auth::KIND_ADD_USER, "user")), kAccepted);
  const int64_t before = counted();
  ASSERT_EQ(Write(AuthOf(Auth::KIND_GRANT_ROLE, "user", "wide")), kAccepted);
  EXPECT_GT(counted() - before, 80'000);
  v1::DeleteTenantRequest deletion;
  deletion.set_name("app");
  ASSERT_EQ(Run(deletion), absl::OkStatus());
  RunFor(std::chrono::seconds(1));
  EXPECT_EQ(counted(), of_other);
}

TEST_F(TenantAdmissionTest, ShortDisksAdmitOnlyRemovals) {
  ASSERT_EQ(Write(PutOf("a", 10)), kAccepted);
  ASSERT_EQ(Write(AuthOf(Auth::KIND_ADD_USER, "user")), kAccepted);
  log.growth = MakeError(ErrorReason::DISK_SPACE_LOW, "full");
  EXPECT_EQ(Write(PutOf("a", 0)), kNoSpace);
  EXPECT_EQ(Write(GrantOf(1)), kNoSpace);
  EXPECT_EQ(Write(AuthOf(Auth::KIND_ADD_USER, "new")), kNoSpace);
  EXPECT_EQ(Write(AuthOf(Auth::KIND_SET_PASSWORD, "user")), kNoSpace);
  EXPECT_EQ(Write(AuthOf(Auth::KIND_DELETE_USER, "user")), kAccepted);
  EXPECT_EQ(Write(DeletionOf("a")), kAccepted);
  EXPECT_TRUE(tenant().keyspace.keys().empty());
}

}  // namespace
}  // namespace kvorum::controller
