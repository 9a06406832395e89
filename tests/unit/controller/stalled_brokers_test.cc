// Brokers that are alive, but have stopped their heartbeats or apply no more metadata.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <vector>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class StalledBrokersTest : public ControllerFixture {
 protected:
  void SetUp() override {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    Activate();
    for (const int32_t id : {1, 2, 3}) {
      epochs[id] = RegisterUnfenced(id);
    }
  }

  Offset End() const { return committed->provenance().end_offset; }
  v1::AcknowledgeMetadataRequest Acknowledgement(int32_t id, Offset applied) {
    v1::AcknowledgeMetadataRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(epochs[id]);
    request.set_applied_offset(applied.value());
    return request;
  }

  std::map<int32_t, int64_t> epochs;
};

TEST_F(StalledBrokersTest, OnlyAHeartbeatRenewsASession) {
  for (int second = 1; second <= 11; ++second) {
    RunTimersFor(std::chrono::seconds(1));
    CommitAll();
    Beat(1, epochs[1], End());
    Report(Acknowledgement(2, End()));
    Hold(3, epochs[3], second);
  }
  EXPECT_FALSE(IsFenced(1));
  EXPECT_TRUE(IsFenced(2));
  EXPECT_TRUE(IsFenced(3));
}

}  // namespace
}  // namespace kvorum::controller
