#include "server/net/http/http2_stream.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/net/http/http2_library.h"

namespace kvorum::http {

Http2Stream::~Http2Stream() {
  exchange_.reset();
  shared_.queued_bytes -= output_.size();
  --shared_.complete_streams;
}

void Http2Stream::Open(const Request& request) {
  omits_body_ = request.method() == "HEAD";
  body_timer_.Restart();
  const size_t limit = shared_.context.limits.head_bytes;
  if (request.size() > limit) {
    return SendText(*this, 431, fmt::format("the request head is larger than {} bytes\n", limit));
  }
  exchange_ = shared_.context.handler.Open(request, *this);
}

void Http2Stream::OnBody(std::string_view data) {
  if (is_active()) {
    exchange_->OnBody(data);
  }
  // A client that does not read the stream's responses gets no window for more requests.
  withheld_bytes_ += data.size();
  if (!is_active() || output_.size() < kMaxUnsentBytes) {
    nghttp2_session_consume_stream(shared_.h2, id_, std::exchange(withheld_bytes_, 0));
  } else if (!waiting_at_.has_value()) {
    waiting_at_ = shared_.waiting.insert(shared_.waiting.end(), this);
  }
}

void Http2Stream::OnEndOfBody() {
  has_whole_request_ = true;
  body_timer_.Stop();
  if (is_active()) {
    exchange_->OnEndOfBody();
  }
}

void Http2Stream::PopTo(std::string& out, size_t size) {
  output_.PopTo(out, size);
  shared_.queued_bytes -= size;
  send_timer_.Restart();
}

void Http2Stream::Resume() {
  if (output_.size() >= kMaxUnsentBytes) {
    shared_.waiting.splice(shared_.waiting.end(), shared_.waiting, *waiting_at_);
    return;
  }
  StopWaiting();
  if (withheld_bytes_ > 0) {
    nghttp2_session_consume_stream(shared_.h2, id_, std::exchange(withheld_bytes_, 0));
    shared_.context.on_output();
  }
  if (std::exchange(owes_callback_, false) && is_active()) {
    exchange_->OnWritable();
  }
}

void Http2Stream::Tick(TimePoint now) {
  const Limits& limits = shared_.context.limits;
  if (stage_ == Stage::kComplete ? send_timer_.HasExpired(now, limits.send)
                                 : body_timer_.HasExpired(now, limits.body)) {
    Cancel();
    Reset(NGHTTP2_CANCEL);
  } else if (is_active()) {
    exchange_->OnTick(now);
  }
}

void Http2Stream::Shutdown() {
  if (is_active()) {
    exchange_->OnShutdown();
  }
}

void Http2Stream::Cancel() {
  const bool was_active = is_active();
  Complete();
  if (was_active) {
    exchange_->OnCancel();
  }
}

ssize_t Http2Stream::ReadData(nghttp2_session* /*h2*/, int32_t /*id*/, uint8_t* /*buffer*/,
                              size_t room, uint32_t* flags, nghttp2_data_source* source,
                              void* /*session*/) {
  Http2Stream& stream = *static_cast<Http2Stream*>(source->ptr);
  const size_t size = std::min(room, stream.output_.size());
  const bool is_last = stream.stage_ == Stage::kComplete && size == stream.output_.size();
  if (stream.is_reset_ || (size == 0 && !is_last)) {
    stream.is_deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;  // the session calls PopTo
  if (is_last) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
  }
  if (is_last && !stream.trailers_.empty()) {
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    stream.SubmitTrailers();
  }
  return static_cast<ssize_t>(size);
}

void Http2Stream::SubmitHead(int status, Headers headers, bool has_body) {
  const fmt::format_int code(status);
  std::vector<nghttp2_nv>& fields = shared_.fields;
  fields.assign({FieldOf(":status", {code.data(), code.size()})});
  for (const Header& header : headers) {
    fields.push_back(FieldOf(header.name, header.value));
  }
  const nghttp2_data_provider body{.source = {.ptr = this}, .read_callback = &ReadData};
  nghttp2_submit_response(shared_.h2, id_, fields.data(), fields.size(),
                          has_body ? &body : nullptr);
  shared_.context.on_output();
}

void Http2Stream::SubmitTrailers() {
  std::vector<nghttp2_nv>& fields = shared_.fields;
  fields.clear();
  for (const auto& [name, value] : trailers_) {
    fields.push_back(FieldOf(name, value));
  }
  nghttp2_submit_trailer(shared_.h2, id_, fields.data(), fields.size());
}

void Http2Stream::Queue(std::string data) {
  if (!omits_body_) {
    shared_.queued_bytes += data.size();
    output_.Push(std::move(data));
  }
  if (std::exchange(is_deferred_, false)) {
    nghttp2_session_resume_data(shared_.h2, id_);
  }
  shared_.context.on_output();
}

void Http2Stream::Complete() {
  if (std::exchange(stage_, Stage::kComplete) != Stage::kComplete) {
    ++shared_.complete_streams;
    send_timer_.Restart();
    StopWaiting();
  }
}

void Http2Stream::Reset(uint32_t error) {
  if (std::exchange(is_reset_, true)) {
    return;
  }
  shared_.queued_bytes -= std::exchange(output_, {}).size();
  nghttp2_submit_rst_stream(shared_.h2, NGHTTP2_FLAG_NONE, id_, error);
  shared_.context.on_output();
}

void Http2Stream::StopWaiting() {
  if (waiting_at_.has_value()) {
    shared_.waiting.erase(*waiting_at_);
    waiting_at_.reset();
  }
}

void Http2Stream::Send(int status, Headers headers, std::string body) {
  if (stage_ == Stage::kOpen) {
    SubmitHead(status, headers, !body.empty() && !omits_body_);
    Queue(std::move(body));
    Complete();
  }
}

void Http2Stream::Begin(int status, Headers headers) {
  if (stage_ == Stage::kOpen) {
    stage_ = Stage::kStreaming;
    SubmitHead(status, headers, /*has_body=*/true);
  }
}

void Http2Stream::Write(std::string data) {
  if (stage_ == Stage::kStreaming) {
    Queue(std::move(data));
  }
}

void Http2Stream::End(Headers trailers) {
  if (stage_ != Stage::kStreaming) {
    return;
  }
  for (const Header& trailer : trailers) {
    trailers_.emplace_back(trailer.name, trailer.value);
  }
  Queue("");
  Complete();
}

void Http2Stream::Abort() {
  if (stage_ != Stage::kComplete) {
    Complete();
    Reset(NGHTTP2_INTERNAL_ERROR);
  }
}

bool Http2Stream::IsWritable() {
  if (output_.size() < kMaxUnsentBytes && shared_.has_room()) {
    return true;
  }
  owes_callback_ = true;
  if (stage_ != Stage::kComplete && !waiting_at_.has_value()) {
    waiting_at_ = shared_.waiting.insert(shared_.waiting.end(), this);
  }
  return false;
}

void Http2Stream::RestartBodyTimer() {
  if (!has_whole_request_) {
    body_timer_.Restart();
  }
}

}  // namespace kvorum::http
