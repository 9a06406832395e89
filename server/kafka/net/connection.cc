#include "server/kafka/net/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <asio/post.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <utility>

#include "server/base/errors.h"
#include "server/kafka/wire/codec.h"
#include "server/runtime/clock.h"

namespace kvorum::kafka {
namespace {

// The buffer grows by at least this much as bytes arrive, so a size alone allocates little.
constexpr size_t kReadStepBytes = size_t{64} << 10;

}  // namespace

Connection::Connection(asio::ip::tcp::socket socket, Callbacks callbacks)
    : socket_(std::move(socket)), callbacks_(std::move(callbacks)), last_use_(ReadSteadyTime()) {
  asio::error_code ignored;
  socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  socket_.set_option(asio::socket_base::keep_alive(true), ignored);
  const asio::ip::tcp::endpoint remote = socket_.remote_endpoint(ignored);
  peer_ = fmt::format("{}:{}", remote.address().to_string(), remote.port());
}

void Connection::ReadSize() {
  asio::async_read(
      socket_, asio::buffer(size_),
      [this, self = shared_from_this()](const asio::error_code& error, size_t read) {
        if (error) {
          return Close(read > 0 ? "the connection ended in the middle of a frame" : "");
        }
        const absl::StatusOr<size_t> size = ParseFrameSize({size_.data(), size_.size()});
        if (!size.ok()) {
          return Close(MessageOf(size.status()));
        }
        last_use_ = ReadSteadyTime();
        ReadBody(*size);
      });
}

void Connection::ReadBody(size_t size) {
  const size_t have = frame_.size();
  if (have == size) {
    callbacks_.on_request(std::exchange(frame_, std::string()));
    return;
  }
  // A new string, because resize() may reserve twice the old capacity and exceed the frame limit.
  std::string grown(std::min(size, have + std::max(have, kReadStepBytes)), '\0');
  std::copy(frame_.begin(), frame_.end(), grown.begin());
  frame_ = std::move(grown);
  asio::async_read(socket_, asio::buffer(frame_) + have,
                   [this, self = shared_from_this(), size](const asio::error_code& error, size_t) {
                     if (error || !socket_.is_open()) {
                       return Close("the connection ended in the middle of a frame");
                     }
                     ReadBody(size);
                   });
}

void Connection::Send(std::string response) {
  const auto bytes = std::make_shared<std::array<std::string, 2>>();
  Writer((*bytes)[0], {}).Field(static_cast<int32_t>(response.size()));
  (*bytes)[1] = std::move(response);
  last_use_ = ReadSteadyTime();
  asio::async_write(socket_, std::array{asio::buffer((*bytes)[0]), asio::buffer((*bytes)[1])},
                    [this, self = shared_from_this(), bytes](
                        const asio::error_code& error, size_t) { error ? Close("") : ReadSize(); });
}

void Connection::Close(std::string reason) {
  if (!socket_.is_open()) {
    return;
  }
  asio::error_code ignored;
  socket_.close(ignored);
  asio::post(socket_.get_executor(), [self = shared_from_this(), reason = std::move(reason)] {
    self->callbacks_.on_closed(reason);
  });
}

void Connection::CloseIfIdle(TimePoint now) {
  if (now - last_use_ >= kIdleTimeout) {
    Close(frame_.empty() ? "" : "a frame stayed incomplete for 10 minutes");
  }
}

}  // namespace kvorum::kafka
