#include "server/node/write_forwarder.h"

#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

// Returns how long a follower keeps a write whose calls all fail with `error`.
Duration TimeToGiveUp(const absl::Status& error) {
  TestCluster cluster(3);
  cluster.StartAll();
  TestController& follower = cluster.at(cluster.Elect() % 3 + 1);
  follower.writes_error = error;
  bool is_done = false;
  std::vector<ForwardedWrite> writes(1);
  writes[0].done = [&](const std::optional<v1::TenantWriteResult>& result) {
    EXPECT_FALSE(result.has_value());
    is_done = true;
  };
  const TimePoint start = cluster.now.now;
  follower.node().forwarder().Submit(cluster.now, std::move(writes));
  follower.node().EndTurn(cluster.now);
  cluster.RunUntil([&] { return is_done; });
  return cluster.now.now - start;
}

TEST(WriteForwarderTest, RepeatsABatchUnlessAProxyRefusesItsSize) {
  EXPECT_EQ(TimeToGiveUp(absl::UnavailableError("502")), ForwardedWrite::kTimeout);
  EXPECT_EQ(TimeToGiveUp(absl::OutOfRangeError("413")), Duration::zero());
}

}  // namespace
}  // namespace kvorum
