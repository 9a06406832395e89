#include "server/commands/quotas/quota_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <array>
#include <string>

namespace kvorum {

bool IsQuotaAddress(std::string_view text, bool is_kafka) {
  const std::string terminated(text);
  std::array<unsigned char, sizeof(in6_addr)> bytes{};
  return (is_kafka && text == "localhost") ||
         inet_pton(AF_INET, terminated.c_str(), bytes.data()) == 1 ||
         inet_pton(AF_INET6, terminated.c_str(), bytes.data()) == 1;
}

}  // namespace kvorum
