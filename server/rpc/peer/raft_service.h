#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/net/http/shared_loop.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/node_runner.h"

namespace kvorum::rpc {

// Implements RaftService for any transport. A handler decodes its request, checks the caller, and
// passes the request to the node loop. An error means that the request was malformed or refused,
// because every outcome of the protocol is in the response. Thread-safe.
class RaftService {
 public:
  // Called once with the serialized response, on the node loop, on `loop` or inside the handler.
  using Reply = std::function<void(absl::StatusOr<std::string>)>;

  struct Method {
    const char* path;
    std::function<void(const Evidence& caller, std::string_view request, Reply reply)> handle;
  };

  // `relay` serves RelayCalls, whose requests are those of clients.
  RaftService(NodeRunner& runner, http::SharedLoop& loop, const std::shared_ptr<Security>& security,
              Method relay);

  const std::vector<Method>& methods() const { return methods_; }

 private:
  std::vector<Method> methods_;
};

}  // namespace kvorum::rpc
