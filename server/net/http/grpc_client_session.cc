#include "server/net/http/grpc_client_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/net/greeting.h"
#include "server/net/http/byte_queue.h"
#include "server/net/http/grpc_framing.h"
#include "server/net/http/http2_library.h"

namespace kvorum::http {
namespace {

class Http2ClientSession final : public GrpcClientSession {
 public:
  explicit Http2ClientSession(Options options) : options_(std::move(options)) {
    static const nghttp2_session_callbacks* const callbacks = NewCallbacks();
    static const nghttp2_option* const library_options = NewCommonOptions();
    KVORUM_CHECK(nghttp2_session_client_new2(&h2_, callbacks, this, library_options) == 0,
                 "nghttp2 is out of memory");
    // The size of a message limits the memory, so flow control need not slow down a distant peer.
    constexpr int32_t kWindowBytes = 64 << 20;
    const nghttp2_settings_entry settings[] = {
        {kPeerSetting, 1},
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes}};
    const size_t first = options_.is_peer ? 0 : 1;
    nghttp2_submit_settings(h2_, NGHTTP2_FLAG_NONE, &settings[first], std::size(settings) - first);
    nghttp2_session_set_local_window_size(h2_, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
    silence_timer_.Restart();
  }
  ~Http2ClientSession() override { nghttp2_session_del(h2_); }
  Http2ClientSession(const Http2ClientSession&) = delete;
  Http2ClientSession& operator=(const Http2ClientSession&) = delete;

  bool accepts_calls() const override {
    return !is_stopping_ && problem().empty() && nghttp2_session_check_request_allowed(h2_) != 0;
  }

  int32_t Start(uint64_t call, std::string_view path, std::string request) override {
    const nghttp2_nv head[] = {FieldOf(":method", "POST"),
                               FieldOf(":scheme", options_.uses_tls ? "https" : "http"),
                               FieldOf(":path", path),
                               FieldOf(":authority", options_.authority),
                               FieldOf("te", "trailers"),
                               FieldOf(kGrpcContentType.name, kGrpcContentType.value),
                               FieldOf("authorization", options_.authorization)};
    const nghttp2_data_provider body{.source = {}, .read_callback = &ReadRequest};
    const int32_t id = nghttp2_submit_request(
        h2_, nullptr, head, std::size(head) - (options_.authorization.empty() ? 1 : 0), &body,
        nullptr);
    KVORUM_CHECK(id > 0, "cannot start a call: {}", nghttp2_strerror(id));
    Stream& stream = streams_
                         .try_emplace(id, Stream{.call = call,
                                                 .response = UnaryBody(options_.max_message_bytes)})
                         .first->second;
    stream.request.Push(GrpcPrefixOf(request.size()));
    stream.request.Push(std::move(request));
    options_.on_output();
    return id;
  }

  void Cancel(int32_t id) override {
    if (streams_.erase(id) > 0) {
      nghttp2_submit_rst_stream(h2_, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
      options_.on_output();
    }
  }

  void Receive(std::string_view bytes) override {
    if (!problem().empty()) {
      return;
    }
    silence_timer_.Restart();
    has_pinged_ = false;
    const bool had_settings = has_settings_;
    if (const char* error = ReceiveFrames(h2_, bytes)) {
      set_problem(fmt::format("the response is not valid HTTP/2: {}", error));
    } else if (has_settings_ && !had_settings) {
      options_.on_settings();
    }
  }

  void Produce(std::string& out) override {
    if (const char* error = problem().empty() ? ProduceFrames(h2_, out) : nullptr) {
      set_problem(fmt::format("HTTP/2 failed: {}", error));
    }
  }

  void Tick(TimePoint now) override {
    if (silence_timer_.HasExpired(now, options_.ping_reply) && !has_settings_) {
      set_problem(TookTooLong("the server's first frame", options_.ping_reply));
      options_.on_output();
    } else if (silence_timer_.HasExpired(now, options_.ping_after + options_.ping_reply) &&
               has_pinged_) {
      set_problem(TookTooLong("the reply to a ping", options_.ping_reply));
      options_.on_output();
    } else if (silence_timer_.HasExpired(now, options_.ping_after) &&
               !std::exchange(has_pinged_, true)) {
      nghttp2_submit_ping(h2_, NGHTTP2_FLAG_NONE, nullptr);
      options_.on_output();
    }
  }

  void Shutdown() override {
    is_stopping_ = true;
    options_.on_output();
  }

  bool wants_input() const override { return true; }  // nghttp2 limits its unsent replies
  bool is_done() const override {
    return !problem().empty() || (is_stopping_ && streams_.empty()) ||
           (nghttp2_session_want_read(h2_) == 0 && nghttp2_session_want_write(h2_) == 0);
  }
  size_t unsent_bytes() const override { return 0; }  // the deadlines of calls limit them

 private:
  struct Stream {
    uint64_t call = 0;
    ByteQueue request = {};
    UnaryBody response;
    std::optional<absl::StatusCode> code = std::nullopt;
    std::string message = {};  // of the status
  };

  static const nghttp2_session_callbacks* NewCallbacks() {
    nghttp2_session_callbacks* all = nullptr;
    KVORUM_CHECK(nghttp2_session_callbacks_new(&all) == 0, "nghttp2 is out of memory");
    nghttp2_session_callbacks_set_on_header_callback(all,
                                                     &Callback<&Http2ClientSession::OnHeader>::Run);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        all, &Callback<&Http2ClientSession::OnData>::Run);
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        all, &Callback<&Http2ClientSession::OnFrameReceived>::Run);
    nghttp2_session_callbacks_set_on_stream_close_callback(
        all, &Callback<&Http2ClientSession::OnStreamClosed>::Run);
    return all;
  }

  Stream* Find(int32_t id) {
    const auto at = streams_.find(id);
    return at == streams_.end() ? nullptr : &at->second;
  }

  static ssize_t ReadRequest(nghttp2_session* /*h2*/, int32_t id, uint8_t* buffer, size_t room,
                             uint32_t* flags, nghttp2_data_source* /*source*/, void* session) {
    auto& self = *static_cast<Http2ClientSession*>(session);
    Stream* stream = self.Find(id);
    if (stream == nullptr) {
      return NGHTTP2_ERR_DEFERRED;  // it is being reset
    }
    self.chunk_.clear();
    stream->request.PopTo(self.chunk_, std::min(room, stream->request.size()));
    *flags |= stream->request.empty() ? NGHTTP2_DATA_FLAG_EOF : NGHTTP2_DATA_FLAG_NONE;
    return static_cast<ssize_t>(self.chunk_.copy(reinterpret_cast<char*>(buffer), room));
  }

  int OnHeader(const nghttp2_frame* frame, const uint8_t* name_data, size_t name_size,
               const uint8_t* value_data, size_t value_size, uint8_t /*flags*/) {
    Stream* stream = Find(frame->hd.stream_id);
    const std::string_view name = TextOf(name_data, name_size);
    const std::string_view value = TextOf(value_data, value_size);
    if (stream == nullptr) {
      return 0;
    }
    if (name == "grpc-status") {
      constexpr auto kLastCode = static_cast<unsigned>(absl::StatusCode::kUnauthenticated);
      unsigned code = kLastCode + 1;
      std::from_chars(value.data(), value.data() + value.size(), code);
      stream->code =
          code > kLastCode ? absl::StatusCode::kUnknown : static_cast<absl::StatusCode>(code);
    } else if (name == "grpc-message") {
      stream->message = UnescapeHeader(value);
    } else if (name == ":status" && value != "200" && !value.starts_with('1')) {
      // Only a proxy sends such a status. The actual response follows one that starts with 1.
      Fail(frame->hd.stream_id,
           absl::Status(
               value == "413" ? absl::StatusCode::kOutOfRange : absl::StatusCode::kUnavailable,
               fmt::format("the response has the HTTP status {}", EscapeForHeader(value))));
    }
    return 0;
  }

  int OnData(uint8_t /*flags*/, int32_t id, const uint8_t* data, size_t size) {
    if (Stream* stream = Find(id)) {
      if (absl::Status status = stream->response.Append(TextOf(data, size)); !status.ok()) {
        Fail(id, std::move(status));
      }
    }
    return 0;
  }

  // A server can refuse a call before the request is complete, which leaves the stream open.
  int OnFrameReceived(const nghttp2_frame* frame) {
    has_settings_ = has_settings_ || frame->hd.type == NGHTTP2_SETTINGS;
    const int32_t id = frame->hd.stream_id;
    Stream* stream = Find(id);
    if (stream == nullptr ||
        (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) ||
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) {
      return 0;
    }
    if (!stream->code.has_value()) {
      options_.on_response(stream->call, absl::UnavailableError("the response has no status"));
    } else if (stream->code != absl::StatusCode::kOk) {
      options_.on_response(stream->call, absl::Status(*stream->code, stream->message));
    } else {
      options_.on_response(stream->call, stream->response.Take());
    }
    if (stream->request.empty()) {
      streams_.erase(id);
    }
    Cancel(id);
    return 0;
  }

  int OnStreamClosed(int32_t id, uint32_t error) {
    if (const auto stream = streams_.extract(id)) {
      options_.on_response(stream.mapped().call,
                           absl::UnavailableError(fmt::format("the call was reset: {}",
                                                              nghttp2_http2_strerror(error))));
    }
    return 0;
  }

  // REQUIRES: the stream exists.
  void Fail(int32_t id, absl::Status status) {
    options_.on_response(streams_.at(id).call, std::move(status));
    Cancel(id);
  }

  const Options options_;
  nghttp2_session* h2_ = nullptr;
  std::map<int32_t, Stream> streams_;  // whose calls have not ended
  std::string chunk_;                  // scratch space for a DATA frame
  TickTimer silence_timer_;
  bool has_settings_ = false;
  bool has_pinged_ = false;
  bool is_stopping_ = false;
};

}  // namespace

std::unique_ptr<GrpcClientSession> GrpcClientSession::Create(Options options) {
  return std::make_unique<Http2ClientSession>(std::move(options));
}

}  // namespace kvorum::http
