#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/budget.h"
#include "server/kafka/front/call.h"
#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/fetch_server.h"
#include "server/kafka/front/kafka_evidence.h"
#include "server/kafka/front/logins.h"
#include "server/kafka/front/missing_brokers.h"
#include "server/kafka/front/ports.h"
#include "server/kafka/front/visibility_waits.h"
#include "server/kafka/wire/broker_messages.h"

namespace kvorum::kafka {

// START HERE. The Kafka listener without its sockets: it decodes requests, routes them, and encodes
// the responses. It is deterministic, so the simulator runs it too. Owned by KafkaListener; Kafka
// loop only.
class Front {
 public:
  // What a connection may hold at the moment.
  struct Allowance {
    bool is_authenticated = false;  // always true on an insecure listener
    BudgetOwner owner;              // valid until the next call of Front
    size_t max_request_bytes = 0;
  };

  // The arguments are borrowed, and run no callback after this is destroyed. `login_host` is needed
  // only if the listener is secured. Without `fencing_host`, no broker is fenced early.
  Front(FrontConfig config, Backend& backend, Host& host, LoginHost* login_host = nullptr,
        FencingHost* fencing_host = nullptr);
  Front(const Front&) = delete;
  Front& operator=(const Front&) = delete;

  // Takes what the node's commit feed reported in one turn.
  void OnFacts(std::vector<Fact> facts);

  void OnConnected(ConnectionId connection, const Origin& origin = {});
  // REQUIRES: the connection is open.
  Allowance AllowanceOf(ConnectionId connection) const;
  // Leads to one Host::Send or Host::Close. `frame` is a request without its size.
  // REQUIRES: the connection's previous request has been answered.
  void OnRequest(ConnectionId connection, std::string_view frame);
  void OnClosed(ConnectionId connection);

  void OnTimer();
  TimePoint NextDeadline() const {
    return std::min({fetches_.NextDeadline(), missing_.NextDeadline(),
                     early_fencing_.NextDeadline(), visibility_.NextDeadline(),
                     gate_.NextDeadline()});
  }

 private:
  // Receives the encoded response with its header.
  using Respond = std::function<void(const Call& call, Outgoing response)>;

  // Who sent a request, and how it is answered.
  struct Sender {
    ConnectionId connection = 0;
    CallerPtr caller;
    Respond respond;
    bool is_forwarded = false;
    // Selects the quota. Unlike `caller`, it is also taken from an Envelope on an insecure
    // listener.
    CallerPtr client = caller;
  };

  // Decodes and starts a request of one of the types in `List`. Returns the reason if it is
  // invalid, and then never responds.
  template <typename List>
  absl::Status Dispatch(std::string_view frame, const Sender& sender);
  template <typename Request>
  absl::Status Start(const RequestHeader& header, Reader& reader, const Sender& sender);
  // Returns why the connection cannot send this type of request in its state of authentication.
  template <typename Request>
  absl::Status CheckLogin(const Sender& sender);
  // Authorizes the request as a whole. Returns false if it has sent a refusal.
  template <typename Request>
  bool Admit(Exchange<Request>& call);
  // Routes the request, but a broker's write only once BrokerGate lets it pass.
  template <typename Request>
  void PassGate(const ExchangePtr<Request>& call);
  template <typename Request>
  void Route(const ExchangePtr<Request>& call);
  void Fetch(const ExchangePtr<FetchRequest>& call);
  void Forward(const ExchangePtr<EnvelopeRequest>& call);
  void Heartbeat(const ExchangePtr<BrokerHeartbeatRequest>& call);

  Backend& backend_;
  Host& host_;
  LoginHost* const login_host_;
  ClusterState state_;
  Logins logins_;
  BrokerGate gate_;
  FetchServer fetches_;
  controller::PortProber prober_;
  MissingBrokers missing_;
  KafkaEvidence early_fencing_;
  VisibilityWaits visibility_;
};

}  // namespace kvorum::kafka
