// Writes that keep an entry's owner or value (metadata rule E8).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/commands/store_world.h"

namespace kvorum {
namespace {

class EntryUpdateTest : public StoreWorld {
 protected:
  static v1::UpdateEntryRequest NewValue(const std::string& key) {
    v1::UpdateEntryRequest request;
    request.set_key(key);
    request.set_value("new");
    request.set_keep_owner(true);
    return request;
  }
  static v1::UpdateEntryRequest NewTime(const std::string& key, int64_t seconds) {
    v1::UpdateEntryRequest request;
    request.set_key(key);
    request.mutable_ttl()->set_seconds(seconds);
    request.set_keep_value(true);
    return request;
  }
};

TEST_F(EntryUpdateTest, NewValueKeepsTheSessionThatAPutRemoves) {
  v1::OpenSessionRequest open;
  open.mutable_ttl()->set_seconds(60);
  v1::PutEntryRequest put = PutOf("k");
  put.set_session_id(world_.Run(open)->session_id());
  EXPECT_FALSE(world_.Run(put)->made_permanent());
  EXPECT_EQ(world_.Run(NewValue("k"))->stats().write_count(), 2);
  EXPECT_EQ(Fetch("k")->entry().value(), "new");
  EXPECT_EQ(Fetch("k")->entry().session_id(), put.session_id());
  EXPECT_TRUE(world_.Run(PutOf("k"))->made_permanent());
  EXPECT_FALSE(world_.Run(PutOf("k"))->made_permanent());
}

TEST_F(EntryUpdateTest, ValueAndDeadlineChangeSeparately) {
  ASSERT_TRUE(world_.Run(ExpiringPutOf("k", 10)).ok());
  world_.Apply({AdvanceExpiryClock(world_.image().store(), 3)});
  ASSERT_TRUE(world_.Run(NewValue("k")).ok());
  EXPECT_EQ(Fetch("k")->entry().expires_in().seconds(), 7);
  ASSERT_TRUE(world_.Run(NewTime("k", 60)).ok());
  EXPECT_EQ(Fetch("k")->entry().expires_in().seconds(), 60);
  EXPECT_EQ(Fetch("k")->entry().value(), "new");
}

TEST_F(EntryUpdateTest, RefusesMissingEntriesLocksAndContradictions) {
  PutAll({"k"});
  ASSERT_TRUE(Lock("lock").ok());
  EXPECT_THAT(world_.Run(NewValue("missing")).status(), HasReason(ErrorReason::UNKNOWN_KEY));
  EXPECT_THAT(world_.Run(NewValue("lock")).status(), HasReason(ErrorReason::ENTRY_LOCKED));
  v1::UpdateEntryRequest two_values = NewValue("k");
  two_values.set_keep_value(true);
  v1::UpdateEntryRequest two_times = NewTime("k", 5);
  two_times.set_keep_owner(true);
  for (const v1::UpdateEntryRequest& request : {two_values, two_times, NewTime("k", 0)}) {
    EXPECT_THAT(world_.Run(request).status(), HasReason(ErrorReason::INVALID_REQUEST));
  }
}

TEST_F(EntryUpdateTest, OnlyAddingATimeToLiveNeedsDelete) {
  PutAll({"k"});
  EXPECT_FALSE(Check(NewValue("k")).status.ok());
  Grant(v1::ACL_OPERATION_WRITE, "/k");
  EXPECT_TRUE(Check(NewValue("k")).status.ok());
  EXPECT_THAT(MessageOf(Check(NewTime("k", 5)).status), testing::HasSubstr("needs DELETE"));
}

}  // namespace
}  // namespace kvorum
