#include "tests/unit/balance/balance_fixture.h"

namespace kvorum::controller {
namespace {

// Each letter of the parameter is the rack of one broker, and a dash is a broker without one.
class NewTopicsTest : public BalanceFixture, public testing::WithParamInterface<std::string> {};

TEST_P(NewTopicsTest, ARebalanceCopiesNothingOfANewTopic) {
  for (const char rack : GetParam()) {
    AddBroker(static_cast<int32_t>(brokers.size() + 1), rack == '-' ? "" : std::string(1, rack));
  }
  for (const int partitions : {2, 3, 6, 7, 12, 17, 50}) {
    for (int factor = 1; factor <= 4; ++factor) {
      const std::string shape =
          fmt::format("partition_count: {} replication_factor: {}", partitions, factor);
      AddTopic("t", shape, [] { return kMegabyte; });
      EXPECT_EQ(Status("action: ACTION_REBALANCE").remaining_bytes(), 0) << shape;
      ASSERT_TRUE(Send<v1::DeleteTopicsRequest>("topics { name: 't' }").ok());
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Racks, NewTopicsTest,
                         testing::Values("------------", "abababab", "aaaabb", "abcabcaba",
                                         "aaaabbbccd"));

}  // namespace
}  // namespace kvorum::controller
