#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/base/ids.h"
#include "server/base/port_state.h"
#include "server/base/time.h"

namespace kvorum::controller {

// The I/O that the early fencing of gRPC brokers needs. It is called on the node loop, and its
// callbacks run there later.
class BrokerNetwork {
 public:
  virtual ~BrokerNetwork() = default;

  // Opens and closes a TCP connection without sending bytes.
  virtual void TryPort(const std::string& host, uint16_t port,
                       std::function<void(Now, PortState)> done) = 0;
  // See FencingEvidence::ProbeSilence. `peer` is that of a RequestContext.
  virtual std::optional<Duration> ProbeSilence(const std::string& peer) = 0;
  // Reports OK if this controller reaches a majority of the voters.
  virtual void ConfirmQuorum(std::function<void(Now, const absl::Status&)> done) = 0;
  // These report the decision about a broker that is considered dead.
  virtual void OnFenced(BrokerId broker, std::string_view reason) = 0;
  virtual void OnNotFenced(BrokerId broker, std::string_view reason) = 0;
};

}  // namespace kvorum::controller
