#include "server/metadata/common/request_checks.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvorum/v1/error.pb.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

TEST(WriteOptionsTest, WhatIsKeptIsAccepted) {
  v1::WriteOptions options;
  EXPECT_TRUE(CheckWriteOptions(options).ok());
  options.set_wait(v1::WAIT_COMMITTED);
  options.set_validate_only(true);
  EXPECT_TRUE(CheckWriteOptions(options).ok());
}

TEST(WriteOptionsTest, PositionsAndReasonsAreChecked) {
  const auto refused = HasReason(ErrorReason::INVALID_REQUEST);
  v1::WriteOptions options;
  options.mutable_if_unchanged_since()->set_offset(7);
  options.set_reason(std::string(kMaxWriteReasonBytes, 'x'));
  EXPECT_TRUE(CheckWriteOptions(options).ok());
  options.set_reason(std::string(kMaxWriteReasonBytes + 1, 'x'));
  EXPECT_THAT(CheckWriteOptions(options), refused);
  options.set_reason(std::string("\xff", 1));
  EXPECT_THAT(CheckWriteOptions(options), refused);
  options.clear_reason();
  options.mutable_if_unchanged_since()->set_offset(-1);
  EXPECT_THAT(CheckWriteOptions(options), refused);
  options.mutable_if_unchanged_since()->set_offset(7);
  options.mutable_if_unchanged_since()->set_epoch(-1);
  EXPECT_THAT(CheckWriteOptions(options), refused);
}

TEST(ReadOptionsTest, KnowsBothConsistenciesAndNoOther) {
  v1::ReadOptions options;
  EXPECT_TRUE(CheckReadOptions(options).ok());
  options.set_consistency(v1::CONSISTENCY_LOCAL);
  EXPECT_TRUE(CheckReadOptions(options).ok());
  options.set_consistency(static_cast<v1::Consistency>(3));
  EXPECT_THAT(CheckReadOptions(options), HasReason(ErrorReason::INVALID_REQUEST));
}

}  // namespace
}  // namespace kvorum
