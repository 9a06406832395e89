#pragma once

#include <openssl/ssl.h>

#include <asio/io_context.hpp>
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

// Takes ownership of an accepted connection. Returns nullopt after closing it if Asio refuses it.
std::optional<asio::ip::tcp::socket> AdoptSocket(asio::io_context& io, int fd);

// A socket, with or without TLS, that runs one operation at a time, or else is used in duplex mode.
// It calls OpenSSL directly, because Asio's TLS stream keeps about 70 kB of buffers for every idle
// connection. Only its listener's loop may use it.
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

  // Switches to duplex mode, in which the functions below replace Read and Write. The kernel then
  // holds at most `max_unsent_bytes` for a closed window, and probes an idle peer after a minute.
  void EnableDuplex(size_t max_unsent_bytes);
  // These never block. They return the number of bytes transferred, which can be 0, or nullopt if
  // the stream has ended. After a short write, the next one must start with the remaining bytes.
  std::optional<size_t> ReadSome(std::span<char> buffer);
  std::optional<size_t> WriteSome(std::string_view bytes);
  // These call `done` when ReadSome or WriteSome can make progress. Both may be pending at once.
  void WaitToRead(Done done);
  void WaitToWrite(Done done);
  // Tells the peer that nothing more will be sent. Idempotent.
  void EndWriting();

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
  // Returns true if `error`, from SSL_get_error, allows another attempt.
  bool MayRetry(int error);
  void Wait(bool to_write, Done done);
  void WritePlaintext(Done done);
  int WriteTls();
  // Removes `size` bytes from the front of the unsent parts.
  void Consume(size_t size);

  asio::ip::tcp::socket socket_;
  const int fd_;  // of the socket, until it is closed
  const SslHandle tls_;
  std::string tls_error_;
  size_t transferred_ = 0;
  // The results of OpenSSL's last read and write in duplex mode. Either can need the other event.
  int read_result_ = SSL_ERROR_WANT_READ;
  int write_result_ = SSL_ERROR_WANT_WRITE;
  bool has_ended_writing_ = false;
  std::vector<std::string_view> unsent_;  // in reverse order
  std::string record_;                    // small parts that are joined into one TLS record
};

}  // namespace kvorum::net
