#include "server/kafka/front/log_tail.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/view/log_view.h"
#include "server/metadata/record_codec.h"

namespace kvorum::kafka {
namespace {

class LogTailTest : public testing::Test {
 protected:
  static constexpr int64_t kRecords = 4;
  static constexpr size_t kValueBytes = 30'000;

  static OffsetAndEpoch EndOf(int64_t batches) { return {Offset(batches * kRecords), Epoch(1)}; }

  // Returns the batch that follows `batches` others. It has about 120 kB in both formats.
  static publish::CommittedUpdate After(int64_t batches) {
    v1::MetadataRecord record;
    record.mutable_config()->set_resource_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    record.mutable_config()->set_name("ssl.cipher.suites");
    record.mutable_config()->set_value(std::string(kValueBytes, 'x'));
    return {EndOf(batches).offset, EndOf(batches + 1).offset, Epoch(1),
            std::make_shared<const std::string>(
                EncodeRecords(std::vector<v1::MetadataRecord>(kRecords, record)))};
  }

  void AppendBatches(int64_t count) {
    for (int64_t i = 0; i < count; ++i) {
      tail_.Append(After(i));
    }
  }

  LogTail tail_;
};

TEST_F(LogTailTest, BoundsTheTranslationOfOneReadAndReusesIt) {
  constexpr int64_t kBatches = 30;
  AppendBatches(kBatches);
  std::string expected;
  for (int64_t i = 1; i < kBatches; ++i) {
    expected += ToKafkaBatch(After(i));
  }
  std::string received;
  for (OffsetAndEpoch at = EndOf(1); at != EndOf(kBatches);) {
    const std::optional<LogTail::Range> range = tail_.Read(at, SIZE_MAX);
    ASSERT_TRUE(range.has_value());
    EXPECT_LT(range->bytes.size(), 2 * LogTail::kMaxTranslatedBytes);
    received += range->bytes;
    at.offset = range->end;
  }
  EXPECT_TRUE(received == expected);
  EXPECT_TRUE(tail_.Read(EndOf(1), SIZE_MAX).value().bytes == expected);
}

TEST_F(LogTailTest, ReturnsOneBatchAboveTheLimitAndOnlyFromAKnownPosition) {
  AppendBatches(3);
  EXPECT_EQ(tail_.Read(EndOf(1), 1).value().end, EndOf(2).offset);
  EXPECT_FALSE(tail_.Read({EndOf(1).offset, Epoch(2)}, 1).has_value());
  EXPECT_FALSE(tail_.Read({EndOf(1).offset + 1, Epoch(1)}, 1).has_value());
  EXPECT_FALSE(tail_.Read(EndOf(3), 1).has_value());
}

TEST_F(LogTailTest, DropsOldBatchesThatNoBrokerRead) {
  constexpr auto kBatches = static_cast<int64_t>(LogTail::kMaxBytes / kValueBytes) / kRecords + 5;
  AppendBatches(kBatches);
  EXPECT_FALSE(tail_.Read(EndOf(1), 1).has_value());
  EXPECT_TRUE(tail_.Read(EndOf(10), 1).has_value());
}

}  // namespace
}  // namespace kvorum::kafka
