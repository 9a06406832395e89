#pragma once

#include <memory>
#include <string>

namespace kvorum::client::cli {

// Owns a TCP connection. If connecting fails, why() is a short reason such as "refused", "no
// route", "name unknown" or "timed out".
class Connection {
 public:
  // Blocks for up to half a second per address. DNS resolution has no time limit.
  explicit Connection(const std::string& endpoint);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  int fd() const { return fd_; }  // -1 if not connected
  const std::string& why() const { return why_; }

 private:
  int fd_ = -1;
  std::string why_;
};

// Connects within one second, including DNS resolution. Returns null on a timeout.
std::shared_ptr<const Connection> ConnectInTime(const std::string& endpoint);

// Discards the log of the gRPC library, which has a line for each failed TLS handshake, unless
// GRPC_VERBOSITY or GRPC_TRACE asks for it. Commands explain the failure themselves.
void SilenceGrpcLog();

inline constexpr char kHangs[] = "hangs";

// Returns why `endpoint` does not answer: a reason from Connection, or kHangs if it accepts
// connections. Blocks for at most one second.
std::string ConnectReason(const std::string& endpoint);

}  // namespace kvorum::client::cli
