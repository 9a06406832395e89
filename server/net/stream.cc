#include "server/net/stream.h"

#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <asio/post.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <cerrno>
#include <utility>

#include "server/net/tcp_probes.h"

namespace kvorum::net {

std::optional<asio::ip::tcp::socket> AdoptSocket(asio::io_context& io, int fd) {
  sockaddr_storage bound{};
  socklen_t size = sizeof(bound);
  ::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size);
  asio::ip::tcp::socket socket(io);
  asio::error_code error;
  socket.assign(bound.ss_family == AF_INET6 ? asio::ip::tcp::v6() : asio::ip::tcp::v4(), fd, error);
  if (error) {
    ::close(fd);
    return std::nullopt;
  }
  return socket;
}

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
  Drive([this] { return SSL_do_handshake(tls_.get()); }, std::move(done));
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

void Stream::EnableDuplex(size_t max_unsent_bytes) {
  for (const auto& [option, value] :
       {std::pair(TCP_NOTSENT_LOWAT, static_cast<int>(max_unsent_bytes)),
        {TCP_KEEPIDLE, 60},
        {TCP_KEEPINTVL, 5},
        {TCP_KEEPCNT, 4}}) {
    ::setsockopt(fd_, IPPROTO_TCP, option, &value, sizeof(value));
  }
  if (tls_ != nullptr) {
    SSL_set_mode(tls_.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_read_ahead(tls_.get(), 1);
  }
}

bool Stream::MayRetry(int error) {
  if (error == SSL_ERROR_SSL) {
    tls_error_ = ExplainTlsError(*tls_);
  }
  return error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

std::optional<size_t> Stream::ReadSome(std::span<char> buffer) {
  if (!is_open() || !MayRetry(read_result_)) {
    return std::nullopt;
  }
  if (tls_ == nullptr) {
    const ssize_t size = ::recv(fd_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) {
      return 0;
    }
    return size > 0 ? std::optional(static_cast<size_t>(size)) : std::nullopt;
  }
  ERR_clear_error();
  size_t total = 0;
  do {
    size_t size = 0;
    const int result = SSL_read_ex(tls_.get(), &buffer[total], buffer.size() - total, &size);
    read_result_ = result == 1 ? SSL_ERROR_NONE : SSL_get_error(tls_.get(), result);
    total += result == 1 ? size : 0;
  } while (read_result_ == SSL_ERROR_NONE && total < buffer.size());
  if (MayRetry(read_result_)) {
    return total;
  }
  read_result_ = SSL_ERROR_ZERO_RETURN;  // the next call reports the end
  return total > 0 ? std::optional(total) : std::nullopt;
}

std::optional<size_t> Stream::WriteSome(std::string_view bytes) {
  if (!is_open()) {
    return std::nullopt;
  }
  if (tls_ == nullptr) {
    const ssize_t size = ::send(fd_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) {
      return 0;
    }
    return size >= 0 ? std::optional(static_cast<size_t>(size)) : std::nullopt;
  }
  ERR_clear_error();
  size_t total = 0;
  do {
    size_t size = 0;
    const int result = SSL_write_ex(tls_.get(), &bytes[total], bytes.size() - total, &size);
    write_result_ = result == 1 ? SSL_ERROR_NONE : SSL_get_error(tls_.get(), result);
    total += result == 1 ? size : 0;
  } while (write_result_ == SSL_ERROR_NONE && total < bytes.size());
  return MayRetry(write_result_) ? std::optional(total) : std::nullopt;
}

void Stream::Wait(bool to_write, Done done) {
  socket_.async_wait(
      to_write ? asio::socket_base::wait_write : asio::socket_base::wait_read,
      [this, done = std::move(done)](const asio::error_code& error) { done(!error && is_open()); });
}

void Stream::WaitToRead(Done done) {
  if (read_result_ == SSL_ERROR_WANT_READ || read_result_ == SSL_ERROR_WANT_WRITE) {
    return Wait(read_result_ == SSL_ERROR_WANT_WRITE, std::move(done));
  }
  // OpenSSL may hold bytes that the socket no longer reports.
  asio::post(executor(), [this, done = std::move(done)] { done(is_open()); });
}

void Stream::WaitToWrite(Done done) { Wait(write_result_ != SSL_ERROR_WANT_READ, std::move(done)); }

void Stream::EndWriting() {
  if (!is_open() || std::exchange(has_ended_writing_, true)) {
    return;
  }
  if (tls_ != nullptr) {
    SSL_shutdown(tls_.get());
  }
  ::shutdown(fd_, SHUT_WR);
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
