#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "server/etcd/gateway/call_exchange.h"
#include "server/etcd/gateway/json_reader.h"
#include "server/etcd/gateway/json_writer.h"

namespace kvorum::etcd {

// Answers a JSON request with an error.
void SendJsonError(http::Response& response, const absl::Status& status);

// A call of etcd's JSON API. Its body is one object for each request. A streamed response is one
// line and one chunk for each message, because clients parse each chunk separately.
class JsonExchange final : public CallExchange {
 public:
  // The call fails up to two ticks after `timeout`, unless that is zero.
  JsonExchange(const Route& route, http::Response& response, size_t max_message_bytes,
               Duration timeout)
      : CallExchange(route, response, max_message_bytes), timeout_(timeout) {}

  void OnBody(std::string_view data) override;
  void OnTick(TimePoint now) override;

  void Send(std::string message) override;
  void BeginMessage(size_t size) override;
  void SendPart(std::string part) override;

 private:
  void WriteStatus(const absl::Status& status) override;
  void EndRequests() override;

  void DeliverJson(std::string_view json);
  void EndMessage();
  // Passes `text_` to the response.
  void WriteText();

  const Duration timeout_;
  TimePoint deadline_ = kNever;
  JsonSplitter splitter_;
  std::string request_;  // if it arrives in several pieces
  JsonObjectWriter writer_;
  std::string text_;          // that the response does not have yet
  size_t missing_bytes_ = 0;  // of the outgoing message, in its serialized form
  bool has_begun_ = false;    // the response's headers have been sent
};

}  // namespace kvorum::etcd
