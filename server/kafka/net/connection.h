#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "server/base/time.h"
#include "server/kafka/wire/frame.h"
#include "server/kafka/wire/outgoing.h"
#include "server/net/stream.h"

namespace kvorum::kafka {

// One socket, which alternates between reading a request and writing its response, as Kafka's own
// servers do. Pending operations share its ownership. Kafka loop only.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // Kafka's connections.max.idle.ms.
  static constexpr Duration kIdleTimeout = std::chrono::minutes(10);
  // The time for reading or writing one frame.
  static constexpr Duration kTransferTimeout = std::chrono::minutes(1);
  // The delay before the last response of a refused peer. It slows down reconnecting and guessing.
  static constexpr Duration kRefusalDelay = std::chrono::milliseconds(200);

  // None is called after Close, except on_closed.
  struct Callbacks {
    // Called before the first request, after the TLS handshake if there is one.
    std::function<void()> on_ready;
    // Decides whether a request of this size may be read. An error closes the connection.
    std::function<absl::Status(size_t size)> check_request;
    // Accounts for the bytes that the connection is about to hold. An error closes the connection.
    // Bytes that are `vital` may exceed the budget.
    std::function<absl::Status(size_t bytes, bool vital)> reserve;
    std::function<void(std::string frame)> on_request;
    // Called once, and never inside a call of this class. `reason` is empty if the peer closed the
    // connection or left it idle.
    std::function<void(std::string_view reason)> on_closed;
  };

  // `tls` is null for plaintext.
  Connection(asio::ip::tcp::socket socket, SslHandle tls, Callbacks callbacks)
      : stream_(std::move(socket), std::move(tls)), callbacks_(std::move(callbacks)) {}

  void Start();
  // Writes the response to the last request, and then reads the next one.
  void Send(Outgoing response);
  // Makes the next Send wait for kRefusalDelay and then close the connection.
  void CloseAfterResponse(std::string reason) { refusal_ = std::move(reason); }
  void Close(std::string reason);
  // Closes the connection if it has been idle or in one transfer for too long.
  void CloseIfTimedOut(TimePoint now);

  const net::Stream& stream() const { return stream_; }

 private:
  void ReadSize();
  void ReadBody(size_t size);
  void Write();
  // Closes the connection and returns false if `status` is an error.
  bool Check(const absl::Status& status);
  void SetTimeout(bool is_transfer);

  net::Stream stream_;
  const Callbacks callbacks_;
  std::array<char, kFrameSizeBytes> size_{};
  std::string frame_;  // the request that is being read, or the size of `response_`
  Outgoing response_;
  std::optional<std::string> refusal_;
  TimePoint deadline_ = kNever;
};

}  // namespace kvorum::kafka
