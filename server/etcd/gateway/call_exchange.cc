#include "server/etcd/gateway/call_exchange.h"

#include <fmt/format.h>

#include <utility>

#include "server/etcd/api/errors.h"

namespace kvorum::etcd {

void CallExchange::Start(std::shared_ptr<Call> call) {
  call_ = std::move(call);
  if (route_.streams_requests && !has_ended_) {
    response_.StopBodyTimer();
  }
}

void CallExchange::OnEndOfBody() {
  if (wants_requests()) {
    EndRequests();
  }
  if (route_.streams_requests && !has_ended_) {
    call_->OnHalfClose();
  }
}

void CallExchange::OnWritable() {
  if (!has_ended_) {
    call_->OnWritable();
  }
}

void CallExchange::OnShutdown() {
  if (route_.streams_responses || route_.method == Method::kLock ||
      route_.method == Method::kCampaign) {
    Fail(ToStatus(Error::kStopped));
  }
}

void CallExchange::OnCancel() {
  if (!std::exchange(has_ended_, true) && call_ != nullptr) {
    call_->OnCancel();
  }
}

void CallExchange::Finish(const absl::Status& status) {
  if (!std::exchange(has_ended_, true)) {
    WriteStatus(status);
  }
}

void CallExchange::NoteFirstByte() {
  if (route_.streams_requests) {
    response_.RestartBodyTimer();
  }
}

bool CallExchange::CheckSize(size_t size) {
  if (size > max_message_bytes_) {
    Fail(absl::ResourceExhaustedError(fmt::format(
        "grpc: received message larger than max ({} vs. {})", size, max_message_bytes_)));
  }
  return !has_ended_;
}

bool CallExchange::Reserve(size_t size) {
  if (!has_ended_ && (!std::exchange(has_reserved_, true) || size > reserved_bytes_)) {
    reserved_bytes_ = size;
    call_->OnMessageStart(size);
  }
  return !has_ended_;
}

void CallExchange::Deliver(std::string_view message) {
  if (Reserve(message.size())) {
    has_reserved_ = false;
    has_request_ = true;
    response_.StopBodyTimer();
    call_->OnMessage(message);
  }
}

void CallExchange::Fail(const absl::Status& status) {
  if (!std::exchange(has_ended_, true)) {
    WriteStatus(status);
    call_->OnCancel();
  }
}

}  // namespace kvorum::etcd
