#pragma once

#include <openssl/ssl.h>

#include <asio/ip/tcp.hpp>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/time.h"
#include "server/net/tls_context.h"

namespace kvorum::net {

// A socket, with or without TLS, that runs one operation at a time. It calls OpenSSL directly,
// because Asio's TLS stream keeps about 70 kB of buffers for every idle connection. Only
// its listener's loop may use it.
class Stream {
 public:
  // Called once, and never inside a call of this class. It must keep the stream alive.
  using Done = std::function<void(bool ok)>;

  // `tls` is null for plaintext.
  Stream(asio::ip::tcp::socket socket, SslHandle tls);

  // REQUIRES: the stream has TLS.
  void Handshake(Done done);
  // These transfer all the bytes, which they borrow until `done` is called.
  void Read(std::span<char> bytes, Done done);
  void Write(std::vector<std::string_view> parts, Done done);
  void Close();

  bool is_open() const { return socket_.is_open(); }
  // Returns true if the peer has closed or reset the connection. It does not read or block.
  bool HasHungUp() const;
  // See FencingHost::ProbeSilence. REQUIRES: the stream is open.
  std::optional<Duration> ProbeSilence() const;
  asio::any_io_executor executor() { return socket_.get_executor(); }
  const SSL* tls() const { return tls_.get(); }
  // Returns why TLS failed. It is empty if the peer only closed the connection.
  const std::string& tls_error() const { return tls_error_; }
  // Returns how many bytes the last Read received, even if it failed.
  size_t bytes_read() const { return transferred_; }

 private:
  // Repeats `step` whenever the socket is ready, until it returns 1 or fails. Its result is that of
  // an OpenSSL function.
  void Drive(std::function<int()> step, Done done);
  void WritePlaintext(Done done);
  int WriteTls();
  // Removes `size` bytes from the front of the unsent parts.
  void Consume(size_t size);

  asio::ip::tcp::socket socket_;
  const int fd_;  // of the socket, until it is closed
  const SslHandle tls_;
  std::string tls_error_;
  size_t transferred_ = 0;
  std::vector<std::string_view> unsent_;  // in reverse order
  std::string record_;                    // small parts that are joined into one TLS record
};

}  // namespace kvorum::net
