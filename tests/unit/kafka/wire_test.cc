// Decoding of bad input. tests/kafka/codec compares valid messages with Kafka's own classes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/kafka/wire/requests.h"

namespace kvorum::kafka {
namespace {

template <typename Request>
std::string DecodingError(const std::string& bytes, int16_t version) {
  Reader reader(bytes, Request::kApi.FormatOf(version));
  Request request;
  reader.Field(request);
  return std::string(reader.error());
}

TEST(KafkaWireTest, EveryTruncationIsAnError) {
  const CreateTopicsRequest request{
      .topics = {{.name = "orders", .assignments = {{0, {1, 2}}}, .configs = {{"a", "b"}}}}};
  for (const int16_t version : {int16_t{2}, int16_t{7}}) {
    const std::string bytes = Encode(request, CreateTopicsRequest::kApi.FormatOf(version));
    EXPECT_EQ(DecodingError<CreateTopicsRequest>(bytes, version), "");
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_NE(DecodingError<CreateTopicsRequest>(bytes.substr(0, size), version), "") << size;
    }
  }
}

TEST(KafkaWireTest, ArraysCannotClaimMoreMemoryThanTheLimit) {
  EXPECT_THAT(DecodingError<CreateTopicsRequest>("\x7f\xff\xff\xff", 2),
              ::testing::HasSubstr("exceeds"));
  // Each of these topics has a byte in the frame, but needs about 90 bytes of memory.
  std::string bytes;
  Writer(bytes, {}).Field(int32_t{2'000'000});
  bytes.resize(3'000'000);
  EXPECT_THAT(DecodingError<CreateTopicsRequest>(bytes, 2), ::testing::HasSubstr("100 MiB"));
}

TEST(KafkaWireTest, TextMustBeUtf8) {
  const std::string bytes = Encode(CreateTopicsRequest{.topics = {{.name = "caf\xe9"}}}, {7});
  EXPECT_THAT(DecodingError<CreateTopicsRequest>(bytes, 7), ::testing::HasSubstr("UTF-8"));
}

TEST(KafkaWireTest, UnknownTaggedFieldsAreSkipped) {
  std::string bytes = Encode(UnregisterBrokerRequest{.broker_id = 7}, {});
  bytes.back() = 1;
  bytes += "\x63\x02xy";
  EXPECT_EQ(DecodingError<UnregisterBrokerRequest>(bytes, 0), "");
}

}  // namespace
}  // namespace kvorum::kafka
