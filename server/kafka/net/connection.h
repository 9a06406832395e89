#pragma once

#include <array>
#include <asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/base/time.h"
#include "server/kafka/wire/frame.h"

namespace kvorum::kafka {

// One socket, which alternates between reading a request and writing its response, as Kafka's own
// servers do. Pending operations share its ownership. Kafka loop only.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // Kafka's connections.max.idle.ms. It also bounds the time for reading or writing one frame.
  static constexpr Duration kIdleTimeout = std::chrono::minutes(10);

  struct Callbacks {
    std::function<void(std::string_view frame)> on_request;
    // Called once, and never inside a call of this class. `reason` is empty if the peer closed the
    // connection or left it idle.
    std::function<void(std::string_view reason)> on_closed;
  };

  Connection(asio::ip::tcp::socket socket, Callbacks callbacks);

  void Start() { ReadSize(); }
  // Writes the response to the last request, and then reads the next one.
  void Send(std::string response);
  void Close(std::string reason);
  // Closes the connection if it has been idle for kIdleTimeout.
  void CloseIfIdle(TimePoint now);

  const std::string& peer() const { return peer_; }

 private:
  void ReadSize();
  void ReadBody(size_t size);

  asio::ip::tcp::socket socket_;
  const Callbacks callbacks_;
  std::string peer_;  // host:port
  std::array<char, kFrameSizeBytes> size_{};
  std::string frame_;
  TimePoint last_use_;
};

}  // namespace kvorum::kafka
