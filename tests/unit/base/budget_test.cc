#include "server/base/budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/errors.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;

constexpr BudgetOwner kAlice{"User:alice"};
constexpr BudgetOwner kBob{"User:bob"};
constexpr BudgetOwner kBroker{"User:broker-1", true};

Budget::Options Waits(size_t count, size_t bytes = Budget::kUnlimited) {
  return {"waits", "waits", count, bytes, "max-waits"};
}

// Acquires until the budget refuses, and returns the number of new leases.
size_t Fill(Budget& budget, BudgetOwner owner, std::vector<Budget::Lease>& held,
            Amount each = {.count = 1}) {
  const size_t before = held.size();
  for (auto lease = budget.Acquire(owner, each); lease.ok(); lease = budget.Acquire(owner, each)) {
    held.push_back(*std::move(lease));
  }
  return held.size() - before;
}

TEST(BudgetTest, OneOwnerGetsTheWholeLimitAndOthersAreStillServed) {
  for (const size_t limit : {1, 4, 200, 10'000}) {
    Budget budget(Waits(limit));
    std::vector<Budget::Lease> held;
    EXPECT_EQ(Fill(budget, kAlice, held), limit);
    EXPECT_GE(Fill(budget, kBob, held), 1);
    EXPECT_GE(Fill(budget, kBroker, held), 1);
    held.clear();
    EXPECT_EQ(budget.used(), Amount());
  }
}

TEST(BudgetTest, AnAmountForcedAboveTheLimitCountsOnlyAgainstItsOwner) {
  Budget budget(Waits(100, 1'000));
  auto response = budget.Acquire(kAlice, {.count = 1, .bytes = 10});
  ASSERT_TRUE(response.ok());
  response->Resize({.count = 1, .bytes = 5'000});
  const Amount small{.count = 1, .bytes = 10};
  EXPECT_FALSE(budget.Check(kAlice, small).ok());
  EXPECT_TRUE(budget.Check(kBob, small).ok());
  EXPECT_TRUE(budget.Check(kBroker, small).ok());
  EXPECT_FALSE(budget.Check(kBob, {.count = 1, .bytes = 500}).ok());

  response->Release();
  std::vector<Budget::Lease> held;
  EXPECT_EQ(Fill(budget, kBob, held, {.count = 1, .bytes = 100}), 10);
}

TEST(BudgetTest, TenGreedyOwnersLeaveSpaceForAnother) {
  Budget budget(Waits(1'000));
  std::vector<Budget::Lease> held;
  for (int i = 0; i < 10; ++i) {
    Fill(budget, {"User:" + std::to_string(i)}, held);
  }
  EXPECT_GE(Fill(budget, kBob, held), 3);
}

TEST(BudgetTest, NoNumberOfOwnersTakesTheReserveOrExceedsTheCapacity) {
  Budget budget(Waits(800));
  std::vector<Budget::Lease> held;
  for (int i = 0; i < 500; ++i) {
    Fill(budget, {std::to_string(i)}, held);
  }
  EXPECT_EQ(held.size(), 900);
  EXPECT_EQ(Fill(budget, kBroker, held), 50);
  for (int i = 0; i < 500; ++i) {
    Fill(budget, {std::to_string(i), true}, held);
  }
  EXPECT_EQ(held.size(), 1'000);
}

TEST(BudgetTest, BytesAreLimitedLikeCounts) {
  Budget budget(Waits(1'000, 8'000));
  std::vector<Budget::Lease> held;
  EXPECT_FALSE(budget.Check(kBroker, {1, 8'001}).ok());
  EXPECT_EQ(Fill(budget, kAlice, held, {1, 1'000}), 8);
  EXPECT_TRUE(budget.Check(kBob, {1, 1'000}).ok());
  EXPECT_FALSE(budget.Check(kBob, {1, 1'001}).ok());
}

TEST(BudgetTest, RefusalNamesTheLimitTheSettingAndTheOwner) {
  Budget budget(Waits(1));
  const auto lease = budget.Acquire(kAlice);
  const absl::Status status = budget.Acquire(kAlice).status();
  EXPECT_EQ(GetErrorReason(status), ErrorReason::CLASS_SHED);
  EXPECT_THAT(MessageOf(status), HasSubstr("limit of 1 waits (max-waits), and User:alice holds 1"));
  EXPECT_EQ(GetErrorFacts(status)["resource"], "waits");
}

TEST(BudgetTest, LeaseCanBeResizedMovedAndOutliveItsBudget) {
  Budget::Lease outer;
  Budget budget(Waits(10, 100));
  Budget::Lease lease = *budget.Acquire(kAlice, {1, 10});
  EXPECT_TRUE(lease.TryResize({1, 100}).ok());
  EXPECT_FALSE(lease.TryResize({1, 101}).ok());
  lease.Resize({1, 500});
  EXPECT_TRUE(lease.TryResize({1, 400}).ok());
  outer = std::move(lease);
  EXPECT_EQ(budget.UsedBy(kAlice), (Amount{1, 400}));
  outer = *budget.Acquire(kBob, {1, 0});
  EXPECT_EQ(budget.used(), (Amount{1, 0}));
}

TEST(BudgetTest, ReportListsOnlyTheLargestConsumersOfLiveBudgets) {
  BudgetRegistry registry;
  {
    const Budget gone(Waits(1), &registry);
  }
  Budget budget(Waits(1'000), &registry);
  std::vector<Budget::Lease> held;
  for (size_t i = 1; i <= 20; ++i) {
    held.push_back(*budget.Acquire({std::to_string(i)}, {.count = i}));
  }
  EXPECT_FALSE(budget.Acquire(kAlice, {.count = 1'000}).ok());
  const std::vector<BudgetUsage> report = registry.Report();
  ASSERT_EQ(report.size(), 1);
  EXPECT_EQ(report[0].used.count, 210);
  EXPECT_EQ(report[0].refusals, 1);
  ASSERT_EQ(report[0].largest.size(), 3);
  EXPECT_EQ(report[0].largest[0].owner, "20");
  held.resize(9);
  EXPECT_TRUE(budget.Usage().largest.empty());
}

TEST(BudgetTest, ThreadsShareABudget) {
  Budget budget(Waits(2));
  const auto work = [&budget] {
    for (int i = 0; i < 2'000; ++i) {
      const auto lease = budget.Acquire({std::to_string(i % 100)});
      EXPECT_TRUE(lease.ok());
    }
  };
  std::thread other(work);
  work();
  other.join();
  EXPECT_EQ(budget.used(), Amount());
}

}  // namespace
}  // namespace kvorum
