#include "server/net/http/connection.h"

#include <asio/post.hpp>
#include <optional>
#include <span>
#include <utility>

#include "server/base/errors.h"

namespace kvorum::http {

Connection::Connection(asio::ip::tcp::socket socket, SslHandle tls, Session::Context context,
                       Buffers& buffers, TurnQueue& turns, Callbacks callbacks)
    : stream_(std::move(socket), std::move(tls)),
      context_(std::move(context)),
      buffers_(buffers),
      turns_(turns),
      callbacks_(std::move(callbacks)) {
  context_.on_output = [this] { ScheduleFlush(); };
  stream_.EnableDuplex(kMaxUnsentBytes);
}

void Connection::Start() {
  first_bytes_timer_.Restart();  // the handshake has the same limit
  QueueRead();
}

uint64_t Connection::OwnerOfStranger(int32_t port, std::string_view address) {
  return std::hash<std::string_view>()(address) + static_cast<uint32_t>(port);
}

uint64_t Connection::owner() const {
  const Attachment& attachment = *context_.peer.attachment;
  return attachment != nullptr ? reinterpret_cast<uintptr_t>(attachment.get())
                               : OwnerOfStranger(context_.peer.port, context_.peer.address);
}

void Connection::QueueRead() {
  is_reading_ = true;
  turns_.AddRead(owner(), last_input_, [self = shared_from_this()](Now) { self->Read(); });
}

void Connection::Read() {
  constexpr size_t kBulkyBytes = size_t{8} << 10;
  is_reading_ = false;
  const std::span<char> buffer = buffers_.input;
  const std::optional<size_t> size =
      stream_.ReadSome(last_input_ == Input::kBulky ? buffer : buffer.first(kBulkyBytes));
  if (!size.has_value()) {
    return Close(stream_.tls_error());
  }
  // OpenSSL's reads also perform the handshake, which therefore takes turns like other input.
  if (!is_ready_ && (stream_.tls() == nullptr || SSL_is_init_finished(stream_.tls()) == 1)) {
    if (const absl::Status status = callbacks_.on_ready(context_.peer); !status.ok()) {
      return Close(MessageOf(status));
    }
    is_ready_ = true;
    first_bytes_timer_.Restart();
  }
  if (*size > 0) {
    last_input_ = *size >= kBulkyBytes ? Input::kBulky : Input::kSmall;
  }
  if (*size > 0 && !has_ended_) {
    context_.handler.BeforeInput();
    if (!stream_.is_open()) {
      return;  // the handler has changed the rules of the port
    }
    Receive({buffers_.input.data(), *size});
  }
  ReadWhenWanted();
}

void Connection::ReadWhenWanted() {
  // A client with a single request, such as nc, may close its sending side before the response.
  const bool is_responding = !context_.limits.keeps_alive && !is_idle();
  if (is_reading_ || is_responding || (session_ != nullptr && !session_->wants_input())) {
    return;
  }
  is_reading_ = true;
  stream_.WaitToRead([this, self = shared_from_this()](bool ok) { ok ? QueueRead() : Close(""); });
}

void Connection::Receive(std::string_view bytes) {
  std::string joined;
  if (session_ == nullptr) {
    joined = std::exchange(first_bytes_, "").append(bytes);
    bytes = joined;
    session_ = NewSession(context_, bytes);
    if (session_ == nullptr) {
      first_bytes_ = bytes;
      return;
    }
    first_bytes_timer_.Stop();
  }
  session_->Receive(bytes);
  ScheduleFlush();
}

void Connection::ScheduleFlush() {
  if (!stream_.is_open() || std::exchange(is_flush_scheduled_, true)) {
    return;
  }
  turns_.AddWrite(owner(), [self = shared_from_this()](Now) {
    self->is_flush_scheduled_ = false;
    self->Flush();
  });
}

void Connection::Flush() {
  if (!stream_.is_open()) {
    return;
  }
  if (!is_blocked_ && !Write()) {
    return Close(stream_.tls_error());
  }
  if (session_ != nullptr && session_->is_done()) {
    EndSession();
  }
  if (has_ended_ && unsent_.empty()) {
    // Closing a socket with unread input resets the connection, and the client can then lose the
    // last response. So the client gets some time to close first.
    stream_.EndWriting();
  }
  const size_t held = unsent_.size() + (session_ == nullptr ? 0 : session_->unsent_bytes());
  if (std::exchange(reserved_bytes_, held) != held) {
    if (const absl::Status status = callbacks_.reserve(held); !status.ok()) {
      return Close(MessageOf(status));
    }
  }
  ReadWhenWanted();
}

bool Connection::Write() {
  std::string_view bytes = unsent_;
  const bool is_retry = !bytes.empty();
  if (!is_retry && session_ != nullptr) {
    buffers_.output.clear();
    session_->Produce(buffers_.output);
    bytes = buffers_.output;
  }
  if (bytes.empty()) {
    return true;
  }
  const std::optional<size_t> written = stream_.WriteSome(bytes);
  if (!written.has_value()) {
    return false;
  }
  const bool may_have_more = is_retry || bytes.size() >= kMaxUnsentBytes;
  std::string(bytes.substr(*written)).swap(unsent_);
  if (has_ended_ && *written > 0) {
    end_timer_.Restart();
  }
  if (!unsent_.empty()) {
    is_blocked_ = true;
    stream_.WaitToWrite([this, self = shared_from_this()](bool ok) {
      is_blocked_ = false;
      ok ? ScheduleFlush() : Close("");
    });
  } else if (may_have_more) {
    ScheduleFlush();
  }
  return true;
}

void Connection::EndSession() {
  has_ended_ = true;
  problem_ = session_->problem();
  session_.reset();
  end_timer_.Restart();
}

void Connection::Tick(TimePoint now) {
  const Limits& limits = context_.limits;
  // A client that has done something wrong gets no more time to read than to close.
  const bool may_read = !unsent_.empty() && problem_.empty();
  if (session_ != nullptr) {
    session_->Tick(now);
  } else if (first_bytes_timer_.HasExpired(now, limits.head)) {
    Close("");
  } else if (end_timer_.HasExpired(now, may_read ? limits.send : limits.linger)) {
    Close(may_read ? TookTooLong("reading the response", limits.send) : "");
  }
}

void Connection::Shutdown() {
  // Clients with idle connections do not notice the end, so the server cannot wait for them.
  context_.limits.linger = Duration::zero();
  if (session_ != nullptr) {
    session_->Shutdown();
  } else if (!has_ended_) {
    Close("");
  }
}

void Connection::Close(std::string problem) {
  if (!stream_.is_open()) {
    return;
  }
  stream_.Close();
  if (session_ != nullptr) {
    EndSession();
  }
  if (problem_.empty()) {
    problem_ = std::move(problem);
  }
  asio::post(stream_.executor(),
             [this, self = shared_from_this()] { callbacks_.on_closed(problem_); });
}

}  // namespace kvorum::http
