#include "server/kafka/net/connection.h"

#include <algorithm>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <utility>

#include "server/base/errors.h"
#include "server/kafka/wire/codec.h"
#include "server/runtime/clock.h"

namespace kvorum::kafka {
namespace {

// The buffer grows by at least this much as bytes arrive, so a size alone allocates little.
constexpr size_t kReadStepBytes = size_t{64} << 10;
constexpr char kCutOff[] = "the connection ended in the middle of a frame";

}  // namespace

void Connection::Start() {
  const auto ready = [this, self = shared_from_this()](bool ok) {
    if (!ok) {
      return Close(stream_.tls_error());
    }
    callbacks_.on_ready();
    ReadSize();
  };
  stream_.tls() == nullptr ? ready(true) : stream_.Handshake(ready);
}

void Connection::ReadSize() {
  SetTimeout(/*is_transfer=*/false);
  stream_.Read(size_, [this, self = shared_from_this()](bool ok) {
    if (!ok) {
      return Close(stream_.bytes_read() > 0 ? kCutOff : stream_.tls_error());
    }
    const absl::StatusOr<size_t> size = ParseFrameSize({size_.data(), size_.size()});
    if (Check(size.status()) && Check(callbacks_.check_request(*size))) {
      SetTimeout(/*is_transfer=*/true);
      ReadBody(*size);
    }
  });
}

void Connection::ReadBody(size_t size) {
  const size_t have = frame_.size();
  if (have == size) {
    SetTimeout(/*is_transfer=*/false);
    callbacks_.on_request(std::exchange(frame_, std::string()));
    return;
  }
  const size_t next = std::min(size, have + std::max(have, kReadStepBytes));
  if (!Check(callbacks_.reserve(next, /*vital=*/false))) {
    return;
  }
  // A new string, because resize() may reserve twice the old capacity and exceed the frame limit.
  std::string grown(next, '\0');
  std::copy(frame_.begin(), frame_.end(), grown.begin());
  frame_ = std::move(grown);
  stream_.Read(std::span(frame_).subspan(have), [this, self = shared_from_this(), size](bool ok) {
    ok ? ReadBody(size) : Close(kCutOff);
  });
}

void Connection::Send(Outgoing response) {
  if (!stream_.is_open() || !Check(callbacks_.reserve(response.own.size(), !response.is_read))) {
    return;
  }
  Writer(frame_, {}).Field(static_cast<int32_t>(response.own.size() + SizeOf(response.shared)));
  response_ = std::move(response);
  SetTimeout(/*is_transfer=*/true);
  if (!refusal_.has_value()) {
    return Write();
  }
  const auto pause = std::make_shared<asio::steady_timer>(stream_.executor(), kRefusalDelay);
  pause->async_wait([self = shared_from_this(), pause](const asio::error_code&) { self->Write(); });
}

void Connection::Write() {
  std::vector<std::string_view> parts = response_.Parts();
  parts.insert(parts.begin(), frame_);
  stream_.Write(std::move(parts), [this, self = shared_from_this()](bool ok) {
    frame_.clear();
    std::string().swap(response_.own);
    response_ = {};
    if (!ok || refusal_.has_value()) {
      Close(refusal_.value_or(""));
    } else if (Check(callbacks_.reserve(0, /*vital=*/false))) {
      ReadSize();
    }
  });
}

bool Connection::Check(const absl::Status& status) {
  if (!status.ok()) {
    Close(MessageOf(status));
  }
  return status.ok();
}

void Connection::Close(std::string reason) {
  if (!stream_.is_open()) {
    return;
  }
  stream_.Close();
  asio::post(stream_.executor(), [self = shared_from_this(), reason = std::move(reason)] {
    self->callbacks_.on_closed(reason);
  });
}

void Connection::SetTimeout(bool is_transfer) {
  deadline_ = ReadSteadyTime() + (is_transfer ? kTransferTimeout : kIdleTimeout);
}

void Connection::CloseIfTimedOut(TimePoint now) {
  if (now >= deadline_) {
    Close(frame_.empty() ? "" : "the transfer of one frame took more than a minute");
  }
}

}  // namespace kvorum::kafka
