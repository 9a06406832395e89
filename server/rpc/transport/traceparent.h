#pragma once

#include <grpcpp/server_context.h>

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "server/rpc/transport/callers.h"

namespace kvorum::rpc {

// The header in which tracing libraries send the ids of a trace and a span (W3C Trace Context).
inline constexpr char kTraceparentHeader[] = "traceparent";

// Returns the call's traceparent. Returns an empty string unless it has only hexadecimal digits and
// dashes, so that it is safe to log and to forward.
inline std::string_view TraceparentOf(const grpc::ServerContextBase& call) {
  constexpr size_t kLength = 55;  // later versions may only append fields
  const std::string_view text = HeaderOfCall(call, kTraceparentHeader).substr(0, kLength);
  return std::ranges::all_of(text, [](char c) { return c == '-' || absl::ascii_isxdigit(c); })
             ? text
             : std::string_view();
}

}  // namespace kvorum::rpc
