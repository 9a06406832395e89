// A GoogleTest program that skips in every way, as input for run_ctest_test.py.

#include <gtest/gtest.h>

namespace {

TEST(Skipping, WithoutReason) { GTEST_SKIP(); }
TEST(Skipping, WithReason) { GTEST_SKIP() << "no tool"; }
TEST(Skipping, Runs) {}
TEST(Skipping, DISABLED_NeverRuns) {}

}  // namespace
