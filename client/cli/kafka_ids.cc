#include "client/cli/kafka_ids.h"

#include <charconv>
#include <cstddef>
#include <cstdint>

#include "absl/strings/escaping.h"
#include "client/record_text.h"

namespace kvorum::client::cli {

bool IsKafkaCluster(const CommandContext& context) {
  const Result<v1::DescribeKafkaResponse> kafka = context.client->DescribeKafka({});
  return kafka.ok() && kafka->enabled();
}

std::string ToKafkaId(const std::string& uuid) {
  std::string digits = uuid;
  std::erase(digits, '-');
  std::string bytes;
  for (size_t at = 0; at + 2 <= digits.size(); at += 2) {
    uint8_t byte = 0;
    std::from_chars(digits.data() + at, digits.data() + at + 2, byte, 16);
    bytes += static_cast<char>(byte);
  }
  return absl::WebSafeBase64Escape(bytes);
}

std::string FromKafkaId(const std::string& text) {
  constexpr size_t kUuidBytes = 16;
  std::string bytes;
  return absl::WebSafeBase64Unescape(text, &bytes) && bytes.size() == kUuidBytes ? IdText(bytes)
                                                                                 : text;
}

}  // namespace kvorum::client::cli
