#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum {

// The size of a full TLS record with its header.
inline constexpr size_t kMaxGreetingBytes = 5 + (size_t{16} << 10);

// A controller announces itself with this name in ALPN, or in plaintext with this identifier as the
// first of HTTP/2's settings. Servers that do not know them ignore them.
inline constexpr std::string_view kPeerProtocol = "kvorum-peer";
inline constexpr int kPeerSetting = 0xf04b;

// The protocol that the first bytes of a connection announce.
struct Greeting {
  bool is_tls = false;
  bool is_http2 = false;  // it begins with HTTP/2's preface, or its ClientHello offers "h2"
  // The connection will carry only Raft's calls. False is always safe, because it only selects the
  // slower server, so a plaintext greeting does not wait for the setting.
  bool is_peer = false;
  bool is_complete = false;  // if false, `is_http2` depends on further bytes
};

// Classifies the first bytes of a connection. No Kafka request looks like HTTP/2, because the
// preface would be a size of more than 1 GiB, and Kafka's clients do not offer "h2".
Greeting ReadGreeting(std::string_view bytes);

}  // namespace kvorum
