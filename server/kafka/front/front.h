#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/kafka/front/call.h"
#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/failover_grace.h"
#include "server/kafka/front/fetch_server.h"
#include "server/kafka/front/ports.h"
#include "server/kafka/wire/broker_messages.h"

namespace kvorum::kafka {

// START HERE. The Kafka listener without its sockets: it decodes requests, routes them, and encodes
// the responses. It is deterministic, so the simulator runs it too. Owned by KafkaListener; Kafka
// loop only.
class Front {
 public:
  // `backend` and `host` are borrowed, and run no callback after this is destroyed.
  Front(FrontConfig config, Backend& backend, Host& host);
  Front(const Front&) = delete;
  Front& operator=(const Front&) = delete;

  // Takes what the node's commit feed reported in one turn.
  void OnFacts(std::vector<Fact> facts);

  void OnConnected(ConnectionId connection) { fetches_.OnConnected(connection); }
  // Leads to one Host::Send or Host::Close. `frame` is a request without its size.
  // REQUIRES: the connection's previous request has been answered.
  void OnRequest(ConnectionId connection, std::string_view frame);
  void OnClosed(ConnectionId connection) { fetches_.OnClosed(connection); }

  void OnTimer();
  TimePoint NextDeadline() const {
    return std::min(fetches_.NextDeadline(), grace_.NextDeadline());
  }

 private:
  // Receives the encoded response with its header.
  using Respond = std::function<void(const Call& call, std::string response)>;

  // Decodes and starts a request of one of the types in `List`. Returns the reason if it is
  // invalid, and then never calls `respond`.
  template <typename List>
  absl::Status Dispatch(ConnectionId connection, std::string_view frame, const Respond& respond);
  template <typename Request>
  absl::Status Start(ConnectionId connection, const RequestHeader& header, Reader& reader,
                     const Respond& respond);
  template <typename Request>
  void Route(const ExchangePtr<Request>& call);
  void Forward(const ExchangePtr<EnvelopeRequest>& call);

  Backend& backend_;
  Host& host_;
  ClusterState state_;
  FetchServer fetches_;
  FailoverGrace grace_;
};

}  // namespace kvorum::kafka
