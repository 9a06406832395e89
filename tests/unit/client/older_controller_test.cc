// Tests Kvorum against a controller that predates ranges and statistics.

#include <gtest/gtest.h>

#include "client/kvorum.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::client {
namespace {

class OlderControllerTest : public ::testing::Test {
 protected:
  OlderControllerTest() {
    server_.on_list = [](const v1::ListEntriesRequest&, v1::ListEntriesResponse& response) {
      for (const char* key : {"a/1", "a/2"}) {
        v1::Entry& entry = *response.add_entries();
        entry.set_key(key);
        entry.set_version(7);
      }
      return grpc::Status::OK;
    };
  }

  testing::FakeController server_;
  const std::unique_ptr<Kvorum> store_ =
      Kvorum::Connect(server_.endpoint(), {.discovery = MemberDiscovery::kOff}).value();
};

TEST_F(OlderControllerTest, AnIgnoredSelectionIsAnError) {
  EXPECT_EQ(store_->Scan({.start = "a/2"}).error().reason, v1::UNSUPPORTED_VERSION);
  EXPECT_EQ(store_->Count({}).error().reason, v1::UNSUPPORTED_VERSION);
}

TEST_F(OlderControllerTest, APlainScanWorksButIsNoCondition) {
  const EntryPage page = store_->Scan({.prefix = "a/"}).value();
  EXPECT_EQ(page.entries.at(0).created_version, 7);
  EXPECT_EQ(page.entries.at(0).write_count, 1);
  EXPECT_FALSE(store_->NewTransaction().RequireUnchanged(page).Put("k", "").Commit().ok());
  EXPECT_EQ(server_.call_count(), 1);
}

}  // namespace
}  // namespace kvorum::client
