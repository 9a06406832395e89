#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/net/http/handler.h"

// gRPC's encoding of messages and statuses in HTTP/2.
namespace kvorum::http {

inline constexpr Header kGrpcContentType = {"content-type", "application/grpc"};
// A flag for compression and a 32-bit length precede each message.
inline constexpr size_t kGrpcPrefixBytes = 5;

// Returns the prefix of an uncompressed message. REQUIRES: `size` is below 4 GiB.
std::string GrpcPrefixOf(size_t size);
// Returns the length in a prefix. REQUIRES: `prefix` has kGrpcPrefixBytes.
size_t MessageSizeOf(std::string_view prefix);

// Returns `text` with "%XX" for each byte that the value of a header cannot hold.
std::string EscapeForHeader(std::string_view text);
// Reverses EscapeForHeader for printable ASCII. Other bytes stay escaped, so the result can be
// logged.
std::string UnescapeHeader(std::string_view text);

// Answers a call with only a status.
void SendGrpcStatus(Response& response, const absl::Status& status);
// Answers a call with one message and the status OK.
void SendGrpcMessage(Response& response, std::string message);

// Collects the body of a request or response that must be one uncompressed message.
class UnaryBody {
 public:
  explicit UnaryBody(size_t max_bytes) : max_bytes_(max_bytes) {}

  // Returns an error as soon as the body is invalid or too large.
  absl::Status Append(std::string_view data);
  // Returns the message at the end of the body.
  absl::StatusOr<std::string> Take();

 private:
  size_t max_bytes_;
  std::string prefix_;
  std::string message_;
};

}  // namespace kvorum::http
