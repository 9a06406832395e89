#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum {

// The size of a full TLS record with its header.
inline constexpr size_t kMaxGreetingBytes = 5 + (size_t{16} << 10);

// The protocol that the first bytes of a connection announce.
struct Greeting {
  bool is_tls = false;
  bool is_http2 = false;     // it begins with HTTP/2's preface, or its ClientHello offers "h2"
  bool is_complete = false;  // if false, `is_http2` depends on further bytes
};

// Classifies the first bytes of a connection. No Kafka request looks like HTTP/2, because the
// preface would be a size of more than 1 GiB, and Kafka's clients do not offer "h2".
Greeting ReadGreeting(std::string_view bytes);

}  // namespace kvorum
