#include "server/net/greeting.h"

#include <algorithm>
#include <cstdint>

namespace kvorum {
namespace {

// From RFC 8446, sections 4.1.2 and 5.1, and RFC 7301.
constexpr char kTlsHandshake = 0x16;
constexpr size_t kRecordHeaderBytes = 5;
constexpr size_t kHelloPrefixBytes = 4 + 2 + 32;  // handshake header, version and random
constexpr size_t kAlpnExtension = 16;

// These functions consume their result from `bytes`. Missing bytes shorten the result.
std::string_view TakeBytes(std::string_view& bytes, size_t count) {
  const std::string_view taken = bytes.substr(0, count);
  bytes.remove_prefix(taken.size());
  return taken;
}

size_t TakeNumber(std::string_view& bytes, size_t width) {
  size_t number = 0;
  for (const char byte : TakeBytes(bytes, width)) {
    number = number << 8 | static_cast<uint8_t>(byte);
  }
  return number;
}

std::string_view TakeVector(std::string_view& bytes, size_t length_width) {
  const size_t length = TakeNumber(bytes, length_width);
  return TakeBytes(bytes, length);
}

bool Offers(std::string_view hello, std::string_view protocol) {
  TakeBytes(hello, kHelloPrefixBytes);
  TakeVector(hello, 1);  // session id
  TakeVector(hello, 2);  // cipher suites
  TakeVector(hello, 1);  // compression methods
  for (std::string_view extensions = TakeVector(hello, 2); !extensions.empty();) {
    const size_t type = TakeNumber(extensions, 2);
    std::string_view body = TakeVector(extensions, 2);
    for (std::string_view names = TakeVector(body, 2); type == kAlpnExtension && !names.empty();) {
      if (TakeVector(names, 1) == protocol) {
        return true;
      }
    }
  }
  return false;
}

bool BeginsWithPeerSetting(std::string_view bytes) {
  constexpr size_t kPrefaceAndFrameHeaderBytes = 24 + 9;
  TakeBytes(bytes, kPrefaceAndFrameHeaderBytes);
  return TakeNumber(bytes, 2) == kPeerSetting;
}

}  // namespace

Greeting ReadGreeting(std::string_view bytes) {
  if (!bytes.starts_with(kTlsHandshake)) {
    constexpr std::string_view kPreface = "PRI ";
    return {.is_http2 = bytes.starts_with(kPreface),
            .is_peer = bytes.starts_with(kPreface) && BeginsWithPeerSetting(bytes),
            .is_complete = bytes.size() >= kPreface.size() || !kPreface.starts_with(bytes)};
  }
  if (bytes.size() < kRecordHeaderBytes) {
    return {.is_tls = true};
  }
  TakeBytes(bytes, kRecordHeaderBytes - 2);
  const size_t length = std::min(TakeNumber(bytes, 2), kMaxGreetingBytes - kRecordHeaderBytes);
  if (bytes.size() < length) {
    return {.is_tls = true};
  }
  const std::string_view hello = bytes.substr(0, length);
  return {.is_tls = true,
          .is_http2 = Offers(hello, "h2"),
          .is_peer = Offers(hello, kPeerProtocol),
          .is_complete = true};
}

}  // namespace kvorum
