#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/time.h"

namespace kvorum::http {

struct Reply {
  unsigned status = 0;
  std::string body;
};

// Sends a GET request in plaintext, and blocks until the server closes the connection. Returns
// UNAVAILABLE if there is no complete response within `limit`.
absl::StatusOr<Reply> Get(const std::string& host, uint16_t port, const std::string& path,
                          Duration limit);

}  // namespace kvorum::http
