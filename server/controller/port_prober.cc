#include "server/controller/port_prober.h"

#include <memory>
#include <utility>

namespace kvorum::controller {

void PortProber::Probe(const Endpoints& endpoints, std::function<void(ProbeOutcome)> done) {
  struct Round {
    size_t pending = 0;
    ProbeOutcome outcome;
    std::function<void(ProbeOutcome)> done;
  };
  if (endpoints.empty()) {
    return done({});
  }
  const auto round = std::make_shared<Round>(Round{endpoints.size(), {}, std::move(done)});
  in_flight_ += endpoints.size();
  for (const v1::Endpoint& endpoint : endpoints) {
    const auto on_result = [this, round, endpoint](PortState port) {
      --in_flight_;
      if (port == PortState::kOpen) {
        round->outcome.open.push_back(endpoint);
      }
      round->outcome.all_refused = round->outcome.all_refused && port == PortState::kRefused;
      round->outcome.any_refused = round->outcome.any_refused || port == PortState::kRefused;
      if (--round->pending == 0) {
        round->done(std::move(round->outcome));
      }
    };
    try_port_(endpoint.host(), static_cast<uint16_t>(endpoint.port()), on_result);
  }
}

}  // namespace kvorum::controller
