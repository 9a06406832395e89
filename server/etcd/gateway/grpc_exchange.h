#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "server/etcd/gateway/call_exchange.h"

namespace kvorum::etcd {

// A call in gRPC's framing, where a flag and a 32-bit length precede each message.
class GrpcExchange : public CallExchange {
 public:
  GrpcExchange(const Route& route, const http::Request& request, http::Response& response,
               size_t max_message_bytes);

  void OnBody(std::string_view data) final;

  void Send(std::string message) final;
  void BeginMessage(size_t size) final;
  void SendPart(std::string part) final;

 private:
  void WriteStatus(const absl::Status& status) final;
  void EndRequests() final;

  // Takes the rest of the prefix from `data`. Returns true if the message may be read.
  bool ReadPrefix(std::string_view& data);
  void EndMessage(std::string_view message);
  void DeliverInflated(std::string_view compressed);

  const bool uses_gzip_;
  bool has_begun_ = false;  // the response's headers have been sent
  std::string prefix_;      // of the incoming message
  size_t message_size_ = 0;
  std::string message_;       // if it arrives in several pieces
  size_t missing_bytes_ = 0;  // of the outgoing message
};

}  // namespace kvorum::etcd
