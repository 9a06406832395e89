#include <fmt/format.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <charconv>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/net/http/http2_library.h"
#include "server/net/http/http2_stream.h"
#include "server/net/http/session.h"

namespace kvorum::http {
namespace {

constexpr int32_t kStreamWindowBytes = 4 << 20;
constexpr int32_t kConnectionWindowBytes = 16 << 20;
// The session stops reading above this number of unsent control frames.
constexpr size_t kMaxQueuedFrames = 10'000;
// Go's gRPC client measures the bandwidth with this ping. It sends one after every response unless
// the previous one is unanswered, so prompt answers double the packets of small calls.
constexpr uint8_t kBandwidthPing[] = {2, 4, 16, 16, 9, 14, 7, 7};
// That ping is answered at the next tick, or before this much output, which is well below the
// client's first window. Its window therefore grows in time for a large response.
constexpr size_t kBytesPerBandwidthPing = size_t{16} << 10;

class Http2Session final : public Session {
 public:
  explicit Http2Session(const Context& context)
      : context_(context), request_(context.peer, /*is_http2=*/true), shared_(context) {
    static const nghttp2_session_callbacks* const callbacks = NewCallbacks();
    static const nghttp2_option* const options = NewOptions();
    KVORUM_CHECK(nghttp2_session_server_new2(&shared_.h2, callbacks, this, options) == 0,
                 "nghttp2 is out of memory");
    const nghttp2_settings_entry settings[] = {
        // With a limit, Go's client would queue its calls behind its watches.
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, INT32_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<uint32_t>(context.limits.head_bytes)},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}};
    nghttp2_submit_settings(shared_.h2, NGHTTP2_FLAG_NONE, settings, std::size(settings));
    nghttp2_session_set_local_window_size(shared_.h2, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
    head_timer_.Restart();  // until the client's first frame
  }

  ~Http2Session() override {
    for (Http2Stream& stream : streams_) {
      stream.Cancel();
    }
    streams_.clear();
    nghttp2_session_del(shared_.h2);
  }

  void Receive(std::string_view bytes) override {
    if (has_failed_) {
      return;
    }
    silence_timer_.Restart();
    has_pinged_ = false;
    if (const char* error = ReceiveFrames(shared_.h2, bytes)) {
      Fail(fmt::format("the request is not valid HTTP/2: {}", error));
    }
  }

  void Produce(std::string& out) override {
    out_ = &out;
    if (bytes_since_answer_ + shared_.queued_bytes >= kBytesPerBandwidthPing) {
      AnswerBandwidthPing();
    }
    if (const char* error = ProduceFrames(shared_.h2, out)) {
      Fail(fmt::format("HTTP/2 failed: {}", error));
    }
    bytes_since_answer_ += out.size();
    // If the connection could take more, the remaining bytes wait for their streams' own windows.
    const bool is_congested =
        out.size() >= kMaxUnsentBytes || nghttp2_session_get_remote_window_size(shared_.h2) <= 0;
    shared_.stalled_bytes =
        is_congested ? std::min(shared_.stalled_bytes, shared_.queued_bytes) : shared_.queued_bytes;
    // A stream that fills up again goes to the back, so that all take turns.
    for (size_t left = shared_.waiting.size();
         left > 0 && shared_.has_room() && !shared_.waiting.empty(); --left) {
      shared_.waiting.front()->Resume();
    }
  }

  void Tick(TimePoint now) override {
    const Limits& limits = context_.limits;
    if (has_failed_) {
      return;
    }
    if (AnswerBandwidthPing()) {
      context_.on_output();
    }
    if (head_timer_.HasExpired(now, limits.head)) {
      return Fail(TookTooLong("the request head", limits.head));
    }
    if (silence_timer_.HasExpired(now, limits.ping_after + limits.ping_reply) && has_pinged_) {
      return Fail(TookTooLong("the reply to a ping", limits.ping_reply));
    }
    if (silence_timer_.HasExpired(now, limits.ping_after) && !std::exchange(has_pinged_, true)) {
      nghttp2_submit_ping(shared_.h2, NGHTTP2_FLAG_NONE, nullptr);
      context_.on_output();
    }
    for (Http2Stream& stream : streams_) {
      stream.Tick(now);
    }
  }

  void Shutdown() override {
    is_stopping_ = true;
    nghttp2_submit_goaway(shared_.h2, NGHTTP2_FLAG_NONE, last_opened_, NGHTTP2_NO_ERROR, nullptr,
                          0);
    for (Http2Stream& stream : streams_) {
      stream.Shutdown();
    }
    context_.on_output();
  }

  bool wants_input() const override {
    return nghttp2_session_get_outbound_queue_size(shared_.h2) < kMaxQueuedFrames;
  }
  bool is_done() const override {
    return has_failed_ || (nghttp2_session_want_read(shared_.h2) == 0 &&
                           nghttp2_session_want_write(shared_.h2) == 0);
  }
  size_t unsent_bytes() const override { return shared_.unsent_bytes(); }

 private:
  static const nghttp2_option* NewOptions() {
    constexpr uint64_t kNoLimit = 1'000'000'000;
    nghttp2_option* options = NewCommonOptions();
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    nghttp2_option_set_no_auto_ping_ack(options, 1);
    // nghttp2 would refuse the `:authority` of etcd's client 3.5.0, which is "#initially=[URL]".
    // OnHeader checks the fields instead.
    nghttp2_option_set_no_http_messaging(options, 1);
    // One read can add many frames to the queue before wants_input() is checked.
    nghttp2_option_set_max_outbound_ack(options, 4 * kMaxQueuedFrames);
    // Clients cancel each watch with a reset. A reset costs less than the request before it.
    nghttp2_option_set_stream_reset_rate_limit(options, kNoLimit, kNoLimit);
#if NGHTTP2_VERSION_NUM >= 0x014300
    nghttp2_option_set_glitch_rate_limit(options, kNoLimit, kNoLimit);
#endif
    return options;
  }

  static const nghttp2_session_callbacks* NewCallbacks() {
    nghttp2_session_callbacks* all = nullptr;
    KVORUM_CHECK(nghttp2_session_callbacks_new(&all) == 0, "nghttp2 is out of memory");
    nghttp2_session_callbacks_set_on_begin_frame_callback(
        all, &Callback<&Http2Session::OnBeginFrame>::Run);
    nghttp2_session_callbacks_set_on_header_callback(all, &Callback<&Http2Session::OnHeader>::Run);
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        all, &Callback<&Http2Session::OnFrameReceived>::Run);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        all, &Callback<&Http2Session::OnData>::Run);
    nghttp2_session_callbacks_set_send_data_callback(all, &Callback<&Http2Session::SendData>::Run);
    nghttp2_session_callbacks_set_on_frame_send_callback(
        all, &Callback<&Http2Session::OnFrameSent>::Run);
    nghttp2_session_callbacks_set_on_stream_close_callback(
        all, &Callback<&Http2Session::OnStreamClosed>::Run);
    return all;
  }

  static bool IsRequestHead(const nghttp2_frame& frame) {
    return frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST;
  }
  static bool EndsStream(const nghttp2_frame& frame) {
    return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
           (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  }

  Http2Stream* FindStream(int32_t id) const {
    return static_cast<Http2Stream*>(nghttp2_session_get_stream_user_data(shared_.h2, id));
  }

  int OnBeginFrame(const nghttp2_frame_hd* frame) {
    is_client_leaving_ = is_client_leaving_ || frame->type == NGHTTP2_GOAWAY;
    if (frame->type == NGHTTP2_HEADERS) {
      request_.Clear();
      head_timer_.Restart();
    } else if (frame->type != NGHTTP2_CONTINUATION) {
      head_timer_.Stop();
    }
    return 0;
  }

  int OnHeader(const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
               const uint8_t* value, size_t value_size, uint8_t /*flags*/) {
    if (nghttp2_check_header_name(name, name_size) == 0 ||
        nghttp2_check_header_value(value, value_size) == 0) {
      nghttp2_submit_rst_stream(shared_.h2, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                NGHTTP2_PROTOCOL_ERROR);
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    if (IsRequestHead(*frame) && request_.size() <= context_.limits.head_bytes) {
      request_.Add(TextOf(name, name_size), TextOf(value, value_size));
    }
    return 0;
  }

  int OnFrameReceived(const nghttp2_frame* frame) {
    head_timer_.Stop();
    if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
      OnPing(frame->ping);
    }
    if (IsRequestHead(*frame)) {
      OpenStream(frame->hd.stream_id);
    }
    if (EndsStream(*frame)) {
      if (Http2Stream* stream = FindStream(frame->hd.stream_id)) {
        stream->OnEndOfBody();
      }
    }
    return 0;
  }

  void OnPing(const nghttp2_ping& ping) {
    AnswerBandwidthPing();  // answers keep their order
    if (std::ranges::equal(ping.opaque_data, kBandwidthPing)) {
      owes_answer_ = true;
    } else {
      nghttp2_submit_ping(shared_.h2, NGHTTP2_FLAG_ACK, ping.opaque_data);
    }
  }

  // Returns false if no such ping is waiting.
  bool AnswerBandwidthPing() {
    if (!std::exchange(owes_answer_, false)) {
      return false;
    }
    nghttp2_submit_ping(shared_.h2, NGHTTP2_FLAG_ACK, kBandwidthPing);
    bytes_since_answer_ = 0;
    return true;
  }

  void OpenStream(int32_t id) {
    if (is_stopping_) {
      nghttp2_submit_rst_stream(shared_.h2, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
      return;
    }
    last_opened_ = id;
    Http2Stream& stream = streams_.emplace_back(shared_, id);
    stream.set_position(std::prev(streams_.end()));
    nghttp2_session_set_stream_user_data(shared_.h2, id, &stream);
    // Without this, a busy stream would starve all later ones.
    const nghttp2_extpri round_robin{.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
    nghttp2_session_change_extpri_stream_priority(shared_.h2, id, &round_robin,
                                                  /*ignore_client_signal=*/1);
    stream.Open(request_);
  }

  int OnData(uint8_t /*flags*/, int32_t id, const uint8_t* data, size_t size) {
    nghttp2_session_consume_connection(shared_.h2, size);
    if (Http2Stream* stream = FindStream(id)) {
      stream->OnBody(TextOf(data, size));
    }
    return 0;
  }

  int SendData(nghttp2_frame* /*frame*/, const uint8_t* frame_header, size_t size,
               nghttp2_data_source* source) {
    out_->append(TextOf(frame_header, kFrameHeaderBytes));
    static_cast<Http2Stream*>(source->ptr)->PopTo(*out_, size);
    return out_->size() < kMaxUnsentBytes ? 0 : NGHTTP2_ERR_PAUSE;
  }

  int OnFrameSent(const nghttp2_frame* frame) {
    const int32_t id = frame->hd.stream_id;
    if (EndsStream(*frame) && nghttp2_session_get_stream_remote_close(shared_.h2, id) == 0) {
      // The response is complete, so the rest of the request is not needed.
      nghttp2_submit_rst_stream(shared_.h2, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
    } else if (frame->hd.type == NGHTTP2_RST_STREAM &&
               frame->rst_stream.error_code == NGHTTP2_PROTOCOL_ERROR) {
      head_timer_.Stop();  // an invalid head never arrives as a frame
    } else if (frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.error_code != NGHTTP2_NO_ERROR &&
               problem().empty() && !is_client_leaving_) {
      set_problem(fmt::format("the request is not valid HTTP/2: {}",
                              nghttp2_http2_strerror(frame->goaway.error_code)));
    }
    return 0;
  }

  int OnStreamClosed(int32_t id, uint32_t /*error*/) {
    if (Http2Stream* stream = FindStream(id)) {
      nghttp2_session_set_stream_user_data(shared_.h2, id, nullptr);
      stream->Cancel();
      streams_.erase(stream->position());
    }
    return 0;
  }

  // The client may get a GOAWAY frame, but the connection does not wait for that.
  void Fail(std::string problem) {
    has_failed_ = true;
    set_problem(std::move(problem));
    nghttp2_session_terminate_session(shared_.h2, NGHTTP2_PROTOCOL_ERROR);
    context_.on_output();
  }

  const Context& context_;
  Request request_;  // the heads of one connection never interleave
  Http2Stream::Shared shared_;
  std::list<Http2Stream> streams_;
  std::string* out_ = nullptr;  // valid during Produce
  int32_t last_opened_ = 0;
  size_t bytes_since_answer_ = 0;  // to a bandwidth ping
  bool owes_answer_ = false;
  bool has_pinged_ = false;
  bool has_failed_ = false;
  bool is_stopping_ = false;
  // Go's gRPC client closes with a GOAWAY frame that names one of its own streams. nghttp2 treats
  // that as a protocol error, which is not worth a report.
  bool is_client_leaving_ = false;
  TickTimer head_timer_;
  TickTimer silence_timer_;
};

}  // namespace

std::unique_ptr<Session> NewHttp2Session(const Session::Context& context) {
  return std::make_unique<Http2Session>(context);
}

}  // namespace kvorum::http
