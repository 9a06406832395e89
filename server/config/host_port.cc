#include "server/config/host_port.h"

#include <fmt/format.h>

#include <charconv>
#include <optional>

#include "client/common/text/address_text.h"
#include "server/base/errors.h"

namespace kvorum {
namespace {

bool IsHostCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '-' || c == '_' || c == ':' || c == '%';
}

std::optional<uint16_t> ParsePort(std::string_view text) {
  uint16_t port = 0;  // takes no sign: "-0" is none
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(port)
                                                                  : std::nullopt;
}

}  // namespace

std::string HostPort::ToString() const { return JoinHostPort(host, port); }

bool HostPort::is_wildcard() const { return host == "0.0.0.0" || host == "::"; }

absl::StatusOr<HostPort> ParseHostPort(std::string_view text) {
  const auto invalid = [text](std::string_view why) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("\"{}\" is not a valid host:port: {}", text, why));
  };
  if (const size_t scheme = text.find("://"); scheme != std::string_view::npos) {
    return invalid(fmt::format("leave {} out", text.substr(0, scheme + 3)));
  }
  const auto [host, port_text, has_brackets] = SplitHostPort(text);
  if (!port_text.has_value()) {
    return invalid("the port is missing");
  }
  if (!has_brackets && host.find(':') != std::string_view::npos) {
    return invalid("write an IPv6 address in brackets, [::1]:7400");
  }
  if (host.empty() || host.size() > kMaxHostBytes) {
    return invalid(fmt::format("the host must have 1 to {} characters", kMaxHostBytes));
  }
  for (const char c : host) {
    if (!IsHostCharacter(c)) {
      return invalid("the host may have letters, digits, '.', '-', '_' and ':' only");
    }
  }
  const std::optional<uint16_t> port = ParsePort(*port_text);
  if (!port.has_value()) {
    return invalid(fmt::format("the port must be a number from 0 to {}", UINT16_MAX));
  }
  return HostPort{std::string(host), *port};
}

}  // namespace kvorum
