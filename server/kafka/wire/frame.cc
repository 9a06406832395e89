#include "server/kafka/wire/frame.h"

#include <fmt/format.h>

#include <cstdint>

#include "server/base/errors.h"
#include "server/kafka/wire/codec.h"

namespace kvorum::kafka {

absl::StatusOr<size_t> ParseFrameSize(std::string_view prefix) {
  constexpr int32_t kMinHeaderBytes = 10;
  int32_t size = 0;
  Reader(prefix, {}).Field(size);
  if (size >= kMinHeaderBytes && static_cast<size_t>(size) <= kMaxFrameBytes) {
    return static_cast<size_t>(size);
  }
  if (prefix.starts_with("\x16\x03")) {
    return InvalidRequest(
        "the peer started a TLS handshake, but the Kafka listener is plaintext; enable "
        "TLS on this controller, or map the controller listener to PLAINTEXT in "
        "listener.security.protocol.map");
  }
  if (prefix == "PRI ") {
    return InvalidRequest(
        "the peer is a gRPC client, but this is the Kafka listener; use the address of "
        "client-listener");
  }
  for (const std::string_view method :
       {"GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN"}) {
    if (prefix == method) {
      return InvalidRequest(
          "the peer sent an HTTP request, but this is the Kafka listener; use the address of "
          "http-listener");
    }
  }
  return InvalidRequest(fmt::format("invalid frame size {}; a request has {} to {} bytes", size,
                                    kMinHeaderBytes, kMaxFrameBytes));
}

}  // namespace kvorum::kafka
