#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/net/http/session.h"
#include "server/net/http/turn_queue.h"
#include "server/net/stream.h"

namespace kvorum::http {

// Moves bytes between one socket and its Session. Each read and each write is a step in the
// TurnQueue, so that responses share system calls and connections take turns. Pending operations
// share its ownership. Only the server's loop may use it.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // Shared by all connections of a loop, so that an idle connection holds no buffer.
  struct Buffers {
    std::vector<char> input = std::vector<char>(size_t{32} << 10);
    std::string output;
  };

  // None is called after Close, except on_closed. An error closes the connection.
  struct Callbacks {
    // Called before the first request, after the TLS handshake if there is one.
    std::function<absl::Status(Peer& peer)> on_ready;
    // Accounts for the bytes that wait for the client to read.
    std::function<absl::Status(size_t bytes)> reserve;
    // Called once, and never inside a call of this class. `problem` is empty after a normal end.
    std::function<void(std::string_view problem)> on_closed;
  };

  // `tls` is null for plaintext.
  Connection(asio::ip::tcp::socket socket, SslHandle tls, Session::Context context,
             Buffers& buffers, TurnQueue& turns, Callbacks callbacks);

  // Returns the owner in the TurnQueue of a connection that has no attachment.
  static uint64_t OwnerOfStranger(int32_t port, std::string_view address);

  void Start();
  void Tick(TimePoint now);
  // Closes the connection once its open requests have finished.
  void Shutdown();
  // Closes the connection and cancels its open requests.
  void Close(std::string problem);

  // Returns true if the client waits for no response.
  bool is_idle() const {
    return unsent_.empty() && (session_ == nullptr || !session_->has_request());
  }
  const net::Stream& stream() const { return stream_; }

 private:
  using Input = TurnQueue::Input;

  // Returns the key under which the connection shares its time with others.
  uint64_t owner() const;
  void QueueRead();
  void Read();
  void ReadWhenWanted();
  void Receive(std::string_view bytes);
  void ScheduleFlush();
  void Flush();
  // Returns false if the connection has failed.
  bool Write();
  // Ends the session, whose remaining bytes are all in `unsent_`.
  void EndSession();

  net::Stream stream_;
  Session::Context context_;
  Buffers& buffers_;
  TurnQueue& turns_;
  const Callbacks callbacks_;
  std::unique_ptr<Session> session_;  // null until the protocol is known, and after the end
  std::string first_bytes_;           // too few to tell the protocol
  std::string unsent_;                // that the socket has not accepted
  std::string problem_;
  size_t reserved_bytes_ = 0;
  Input last_input_ = Input::kNone;
  bool is_ready_ = false;    // on_ready has accepted it
  bool is_reading_ = false;  // it waits for input, or in `turns_`
  bool is_flush_scheduled_ = false;
  bool is_blocked_ = false;  // a write waits for the socket
  bool has_ended_ = false;   // the session is over, and input is discarded
  TickTimer first_bytes_timer_;
  TickTimer end_timer_;
};

}  // namespace kvorum::http
