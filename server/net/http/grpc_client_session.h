#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/time.h"
#include "server/net/http/session.h"

namespace kvorum::http {

// The client's side of an HTTP/2 connection that carries unary gRPC calls. Like a server's session,
// it does no I/O and reads no clock. Its owner enforces the deadlines of calls, and fails those
// that are open when the connection ends.
class GrpcClientSession : public Session {
 public:
  struct Options {
    std::string authority;  // the server's host:port
    bool uses_tls = false;
    std::string authorization = {};  // the value of that header; may be empty
    bool is_peer = false;            // announces kPeerSetting
    size_t max_message_bytes = 0;    // of a response
    // gRPC's servers close a connection that pings more often than every 5 s.
    Duration ping_after = std::chrono::seconds(10);
    Duration ping_reply = std::chrono::seconds(5);  // also for the first SETTINGS frame
    // Asks the owner to call Produce soon, but not inside this call.
    std::function<void()> on_output;
    // Reports that the server's first SETTINGS frame has arrived. It may start calls.
    std::function<void()> on_settings = [] {};
    // Reports the end of a call, at most once. It must not call the session.
    std::function<void(uint64_t call, absl::StatusOr<std::string> response)> on_response;
  };

  static std::unique_ptr<GrpcClientSession> Create(Options options);

  // Returns false once further calls need a new connection.
  virtual bool accepts_calls() const = 0;
  // Starts a call, and returns its stream. REQUIRES: accepts_calls().
  virtual int32_t Start(uint64_t call, std::string_view path, std::string request) = 0;
  // Resets a stream, unless its call has ended. That call is then not reported.
  virtual void Cancel(int32_t stream) = 0;
};

}  // namespace kvorum::http
