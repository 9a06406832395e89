#pragma once

#include <grpcpp/support/status.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/status.h"

namespace kvorum::trouble {

// Sees the messages of one relayed call, and says what becomes of each; by default they pass. Owned
// by the call; one thread at a time.
class Interceptor {
 public:
  // What the caller gets, in this order.
  struct Reply {
    std::chrono::milliseconds delay{};
    std::optional<std::string> message;
    std::chrono::milliseconds linger{};  // before `end`
    std::optional<grpc::Status> end;     // absent: the call goes on
  };

  virtual ~Interceptor() = default;

  // True: the controller is not called at all, and OnRequest answers.
  virtual bool is_local() const { return false; }
  // May change the request. A reply, which must have an `end`, is sent instead of passing it on.
  virtual std::optional<Reply> OnRequest(std::string&) { return std::nullopt; }
  virtual Reply OnResponse(std::string response) { return {.message = std::move(response)}; }
  // The call is ending with this status. Absent: its caller has cancelled it or is gone.
  virtual void OnEnd(const std::optional<grpc::Status>&) {}
};

struct CallFacts {
  std::string method;      // "/kvorum.v1.BrokerService/Heartbeat"
  std::string connection;  // the caller's address and port
  bool has_deadline = false;
};

using TapMaker = std::function<std::unique_ptr<Interceptor>(const CallFacts&)>;

// What gRPC makes of a connection that breaks: UNAVAILABLE without details.
inline grpc::Status BrokenConnection() {
  return {grpc::StatusCode::UNAVAILABLE, "cut off by kvorumd dev --trouble"};
}

// UNKNOWN for OK, and for an error without details.
inline v1::ErrorReason ReasonOf(const grpc::Status& status) {
  return status.ok() ? v1::UNKNOWN : client::ParseStatus(status).reason;
}

}  // namespace kvorum::trouble
