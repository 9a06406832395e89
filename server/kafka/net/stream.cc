#include "server/kafka/net/stream.h"

#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <asio/post.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <utility>

namespace kvorum::kafka {

Stream::Stream(asio::ip::tcp::socket socket, SslHandle tls)
    : socket_(std::move(socket)), fd_(socket_.native_handle()), tls_(std::move(tls)) {
  asio::error_code ignored;
  socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  socket_.set_option(asio::socket_base::keep_alive(true), ignored);
  if (tls_ != nullptr) {
    socket_.non_blocking(true, ignored);
    SSL_set_fd(tls_.get(), fd_);
  }
}

void Stream::Handshake(Done done) {
  Drive([this] { return SSL_accept(tls_.get()); }, std::move(done));
}

void Stream::Read(std::span<char> bytes, Done done) {
  transferred_ = 0;
  if (tls_ == nullptr) {
    return asio::async_read(
        socket_, asio::buffer(bytes.data(), bytes.size()),
        [this, done = std::move(done)](const asio::error_code& error, size_t size) {
          transferred_ = size;
          done(!error && is_open());
        });
  }
  Drive(
      [this, bytes] {
        int result = 1;
        while (result == 1 && transferred_ < bytes.size()) {
          size_t size = 0;
          result =
              SSL_read_ex(tls_.get(), &bytes[transferred_], bytes.size() - transferred_, &size);
          transferred_ += result == 1 ? size : 0;
        }
        return result;
      },
      std::move(done));
}

void Stream::Write(std::string_view bytes, Done done) {
  if (tls_ == nullptr) {
    return asio::async_write(socket_, asio::buffer(bytes.data(), bytes.size()),
                             [this, done = std::move(done)](const asio::error_code& error, size_t) {
                               done(!error && is_open());
                             });
  }
  Drive(
      [this, bytes] {
        size_t size = 0;
        return SSL_write_ex(tls_.get(), bytes.data(), bytes.size(), &size);
      },
      std::move(done));
}

void Stream::Drive(std::function<int()> step, Done done) {
  // After Close, the descriptor that OpenSSL holds may belong to another connection.
  int error = SSL_ERROR_SYSCALL;
  if (is_open()) {
    ERR_clear_error();
    error = SSL_get_error(tls_.get(), step());
  }
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
    return socket_.async_wait(
        error == SSL_ERROR_WANT_READ ? asio::socket_base::wait_read : asio::socket_base::wait_write,
        [this, step = std::move(step), done = std::move(done)](const asio::error_code& failed) {
          failed ? done(false) : Drive(step, done);
        });
  }
  if (error == SSL_ERROR_SSL) {
    tls_error_ = ExplainTlsError(*tls_);
  }
  asio::post(executor(),
             [this, error, done = std::move(done)] { done(error == SSL_ERROR_NONE && is_open()); });
}

bool Stream::HasHungUp() const {
  pollfd polled{.fd = fd_, .events = POLLRDHUP, .revents = 0};
  return !is_open() || ::poll(&polled, 1, 0) > 0;
}

std::optional<Duration> Stream::ProbeSilence() const {
  constexpr int kIdleSeconds = 1;
  constexpr int kMaxUnansweredProbes =
      127;  // the highest value; after them Linux resets the connection
  tcp_info info{};
  socklen_t size = sizeof(info);
  int queued = 0;
  // Setting the idle time sends a keepalive at once if the connection has been idle for that long.
  if (::getsockopt(fd_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
      ::ioctl(fd_, TIOCOUTQ, &queued) != 0 ||
      ::setsockopt(fd_, IPPROTO_TCP, TCP_KEEPCNT, &kMaxUnansweredProbes, sizeof(int)) != 0 ||
      ::setsockopt(fd_, IPPROTO_TCP, TCP_KEEPIDLE, &kIdleSeconds, sizeof(int)) != 0) {
    return std::nullopt;
  }
  // No keepalive is sent while the receive window of a paused peer is full.
  if (queued > 0 && info.tcpi_unacked == 0) {
    return std::nullopt;
  }
  return std::chrono::milliseconds(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
}

void Stream::Close() {
  asio::error_code ignored;
  socket_.close(ignored);
}

}  // namespace kvorum::kafka
