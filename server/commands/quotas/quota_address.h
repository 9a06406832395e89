#pragma once

#include <string_view>

namespace kvorum {

// Returns true if `text` can be the address of a quota: a numeric IPv4 or IPv6 address, or
// "localhost" in a Kafka cluster. Kafka brokers look up every other name when they apply the quota,
// and report a fault if that fails.
bool IsQuotaAddress(std::string_view text, bool is_kafka);

}  // namespace kvorum
