#include "server/net/stream.h"

#include <openssl/err.h>
#include <poll.h>

#include <algorithm>
#include <asio/post.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <utility>

#include "server/net/tcp_probes.h"

namespace kvorum::net {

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

void Stream::Write(std::vector<std::string_view> parts, Done done) {
  unsent_ = std::move(parts);
  std::reverse(unsent_.begin(), unsent_.end());
  tls_ == nullptr ? WritePlaintext(std::move(done))
                  : Drive([this] { return WriteTls(); }, std::move(done));
}

void Stream::Consume(size_t size) {
  for (; !unsent_.empty() && unsent_.back().size() <= size; unsent_.pop_back()) {
    size -= unsent_.back().size();
  }
  if (size > 0) {
    unsent_.back().remove_prefix(size);
  }
}

void Stream::WritePlaintext(Done done) {
  constexpr size_t kMaxBuffers = 64;  // of one system call, in Asio
  std::vector<asio::const_buffer> buffers(std::min(unsent_.size(), kMaxBuffers));
  std::transform(
      unsent_.rbegin(), unsent_.rbegin() + std::ssize(buffers), buffers.begin(),
      [](std::string_view part) { return asio::const_buffer(part.data(), part.size()); });
  socket_.async_write_some(
      buffers, [this, done = std::move(done)](const asio::error_code& error, size_t size) mutable {
        Consume(size);
        error || unsent_.empty() ? done(!error && is_open()) : WritePlaintext(std::move(done));
      });
}

// After an incomplete write, the next call passes the same buffer, as OpenSSL requires.
int Stream::WriteTls() {
  constexpr size_t kRecordBytes = size_t{16} << 10;
  while (!unsent_.empty() || !record_.empty()) {
    for (; !unsent_.empty() && record_.size() + unsent_.back().size() <= kRecordBytes;
         unsent_.pop_back()) {
      record_ += unsent_.back();
    }
    const std::string_view next = record_.empty() ? unsent_.back() : record_;
    size_t size = 0;
    if (const int result = SSL_write_ex(tls_.get(), next.data(), next.size(), &size); result != 1) {
      return result;
    }
    Consume(record_.empty() ? size : 0);
    std::string().swap(record_);
  }
  return 1;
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

std::optional<Duration> Stream::ProbeSilence() const { return ProbeTcpSilence(fd_); }

void Stream::Close() {
  asio::error_code ignored;
  socket_.close(ignored);
}

}  // namespace kvorum::net
