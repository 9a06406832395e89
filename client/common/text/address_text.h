#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// The syntax of host:port. It has no .cc file, because the installed client library uses it and
// cannot link this folder.
namespace kvorum {

// The parts of an address. They borrow from its text.
struct AddressParts {
  std::string_view host;                 // without brackets
  std::optional<std::string_view> port;  // empty after a trailing colon, and absent without a colon
  bool has_brackets = false;
};

// Returns `host` without the brackets of an IPv6 address.
constexpr std::string_view BareHost(std::string_view host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

// Splits "host", "host:port", "[host]" or "[host]:port". If an IPv6 address has no brackets, its
// last colon starts the port. The caller checks the parts, because the rules depend on their use.
constexpr AddressParts SplitHostPort(std::string_view text) {
  const size_t colon = BareHost(text) == text ? text.rfind(':') : std::string_view::npos;
  const std::string_view host = text.substr(0, colon);
  AddressParts parts{.host = BareHost(host), .port = {}, .has_brackets = BareHost(host) != host};
  if (colon != std::string_view::npos) {
    parts.port = text.substr(colon + 1);
  }
  return parts;
}

// Returns true for hosts such as 0.0.0.0 and ::, on which a server listens but cannot be reached.
constexpr bool IsWildcardHost(std::string_view host) {
  return !host.empty() && BareHost(host).find_first_not_of("0.:") == std::string_view::npos;
}

// Returns "host:port", with an IPv6 address in brackets.
inline std::string JoinHostPort(std::string_view host, int64_t port) {
  const bool is_ipv6 = host.find(':') != std::string_view::npos;
  std::string text(is_ipv6 ? "[" : "");
  text.append(host).append(is_ipv6 ? "]:" : ":").append(std::to_string(port));
  return text;
}

}  // namespace kvorum
