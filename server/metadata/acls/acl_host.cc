#include "server/metadata/acls/acl_host.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <string>
#include <system_error>

namespace kvorum {
namespace {

constexpr std::array<uint8_t, 12> kIpv4Prefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
constexpr unsigned kIpv6Bits = 128;
constexpr unsigned kIpv4Bits = 32;
constexpr AclHost kNoHost{.kind = AclHost::Kind::kNowhere};

bool IsIpv4(const AclHost& host) {
  return std::equal(kIpv4Prefix.begin(), kIpv4Prefix.end(), host.address.begin());
}

AclHost ParseIpAddress(std::string_view text) {
  const std::string address(text);
  AclHost host{.kind = AclHost::Kind::kAddress};
  if (inet_pton(AF_INET6, address.c_str(), host.address.data()) == 1) {
    return host;
  }
  std::copy(kIpv4Prefix.begin(), kIpv4Prefix.end(), host.address.begin());
  return inet_pton(AF_INET, address.c_str(), host.address.data() + kIpv4Prefix.size()) == 1
             ? host
             : kNoHost;
}

AclHost ParseIpRange(std::string_view address, std::string_view length) {
  AclHost host = ParseIpAddress(address);
  const bool is_ipv4 = address.find(':') == std::string_view::npos;
  unsigned bits = 0;
  const auto [end, error] = std::from_chars(length.data(), length.data() + length.size(), bits);
  // Kafka accepts neither an IPv4 range in IPv6 notation nor a three-digit IPv4 prefix length.
  if (host.kind != AclHost::Kind::kAddress || is_ipv4 != IsIpv4(host) || error != std::errc() ||
      end != length.data() + length.size() || bits > (is_ipv4 ? kIpv4Bits : kIpv6Bits) ||
      (is_ipv4 && length.size() > 2)) {
    return kNoHost;
  }
  host.kind = AclHost::Kind::kRange;
  host.prefix_bits = static_cast<uint8_t>(is_ipv4 ? kIpv6Bits - kIpv4Bits + bits : bits);
  return host;
}

}  // namespace

AclHost AclHost::Parse(std::string_view text) {
  if (text == "*") {
    return {};
  }
  // A zone such as "%eth0" selects an interface and is not part of the address.
  const AclHost host = ParseIpAddress(text.substr(0, text.find('%')));
  const size_t slash = text.find('/');
  return host.kind == Kind::kAddress || slash == std::string_view::npos
             ? host
             : ParseIpRange(text.substr(0, slash), text.substr(slash + 1));
}

std::string AclHost::JavaText() const {
  if (IsIpv4(*this)) {
    return fmt::format("{}.{}.{}.{}", address[12], address[13], address[14], address[15]);
  }
  std::string text;
  for (size_t i = 0; i < address.size(); i += 2) {
    text += fmt::format("{}{:x}", i == 0 ? "" : ":", address.at(i) << 8 | address.at(i + 1));
  }
  return text;
}

bool AclHost::Covers(const AclHost& caller) const {
  if (kind != Kind::kRange) {
    return kind == Kind::kAny || (kind == Kind::kAddress && *this == caller);
  }
  if (caller.kind != Kind::kAddress || IsIpv4(caller) != IsIpv4(*this)) {
    return false;
  }
  const size_t bytes = prefix_bits / 8U;
  const unsigned rest = prefix_bits % 8U;
  return std::equal(address.data(), address.data() + bytes, caller.address.data()) &&
         (rest == 0 || (address.at(bytes) ^ caller.address.at(bytes)) >> (8U - rest) == 0);
}

}  // namespace kvorum
