#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum {

// The parsed host of an ACL, or the address of a caller. Different spellings of one address are
// equal. Plain value.
struct AclHost {
  enum class Kind : uint8_t {
    kAny,      // "*"
    kAddress,  // "10.0.0.1"
    kRange,    // "10.0.0.0/8" (KIP-1276)
    kNowhere,  // any other text, which matches no caller
  };
  Kind kind = Kind::kAny;
  std::array<uint8_t, 16> address{};  // IPv6; an IPv4 address is stored as ::ffff:a.b.c.d
  uint8_t prefix_bits = 0;            // the leading bits of `address` that a range fixes

  static AclHost Parse(std::string_view text);

  // Returns true if an ACL with this host applies to `caller`. As in Kafka, a range covers only
  // addresses of its own IP version.
  bool Covers(const AclHost& caller) const;

  // Returns the address as Java prints it, which is the only spelling that Kafka matches.
  std::string JavaText() const;

  friend constexpr auto operator<=>(const AclHost&, const AclHost&) = default;
};

}  // namespace kvorum
