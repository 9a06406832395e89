#pragma once

#include <grpcpp/support/status.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/status.h"

namespace kvorum::faults {

// Inspects the messages of one proxied call and decides how to handle each. By default it forwards
// them. Owned by the call, and used by one thread at a time.
class Interceptor {
 public:
  // The actions toward the caller, in the order of the fields.
  struct Reply {
    std::chrono::milliseconds delay{};
    std::optional<std::string> message;
    std::chrono::milliseconds linger{};  // before `end`
    std::optional<grpc::Status> end;     // absent: the call goes on
  };

  virtual ~Interceptor() = default;

  // Returns true if OnRequest answers the call and the controller is not contacted.
  virtual bool is_local() const { return false; }
  // May change the request. If it returns a reply, which must have an `end`, the request is not
  // forwarded.
  virtual std::optional<Reply> OnRequest(std::string&) { return std::nullopt; }
  virtual Reply OnResponse(std::string response) { return {.message = std::move(response)}; }
  // Called with the final status, or with nullopt if the caller has cancelled or disconnected.
  virtual void OnEnd(const std::optional<grpc::Status>&) {}
};

struct CallFacts {
  std::string method;      // "/kvorum.v1.BrokerService/Heartbeat"
  std::string connection;  // the caller's address and port
  bool has_deadline = false;
};

using TapMaker = std::function<std::unique_ptr<Interceptor>(const CallFacts&)>;

// Returns gRPC's status for a broken connection, which is UNAVAILABLE without details.
inline grpc::Status BrokenConnection() {
  return {grpc::StatusCode::UNAVAILABLE, "cut off by kvorumd dev --trouble"};
}

// Returns the error reason, or UNKNOWN if the status is OK or has no details.
inline v1::ErrorReason ReasonOf(const grpc::Status& status) {
  return status.ok() ? v1::UNKNOWN : client::ParseStatus(status).reason;
}

}  // namespace kvorum::faults
