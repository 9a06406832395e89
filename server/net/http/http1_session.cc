#include <fmt/format.h>

#include <boost/beast/core/string.hpp>
#include <boost/beast/http/status.hpp>
#include <iterator>
#include <optional>
#include <utility>

#include "server/net/http/byte_queue.h"
#include "server/net/http/request_parser.h"
#include "server/net/http/session.h"

namespace kvorum::http {
namespace {

// A shell's `echo` ends lines with only a line feed, which Beast refuses and RFC 9112 allows.
// Returns `input` with carriage returns up to the end of the head, or nullopt if it lacks none.
// REQUIRES: `input` starts a line of the head.
std::optional<std::string> WithCarriageReturns(std::string_view input, size_t max_head_bytes) {
  std::string fixed;
  size_t copied = 0;
  for (size_t start = 0, end = 0; (end = input.find('\n', start)) < max_head_bytes;
       start = end + 1) {
    const bool is_bare = end == start || input[end - 1] != '\r';
    if (is_bare) {
      fixed.append(input.substr(copied, end - copied)).append("\r\n");
      copied = end + 1;
    }
    if (end == start + (is_bare ? 0 : 1)) {
      break;
    }
  }
  return copied == 0 ? std::nullopt : std::optional(std::move(fixed.append(input.substr(copied))));
}

// Serves one request at a time. The response may start while the request's body is still arriving.
class Http1Session final : public Session, private Response {
 public:
  explicit Http1Session(const Context& context)
      : context_(context), request_(context.peer, /*is_http2=*/false) {
    parser_.emplace(request_, context_.limits.head_bytes);
    head_timer_.Restart();
  }
  ~Http1Session() override { Cancel(); }

  void Receive(std::string_view bytes) override {
    if (is_closing_) {
      return;
    }
    if (input_.empty()) {
      Parse(bytes);
      input_ = bytes;
    } else {
      input_ += bytes;
      ParseInput();
    }
  }

  void Produce(std::string& out) override {
    if (!output_.empty()) {
      output_.PopTo(out, std::min(output_.size(), kMaxUnsentBytes));
      send_timer_.Restart();
    }
    if (is_active() && is_waiting_ && output_.size() < kMaxUnsentBytes) {
      is_waiting_ = false;
      exchange_->OnWritable();
    }
    if (stage_ == Stage::kComplete && output_.empty() && parser_->is_done() && !is_closing_) {
      StartNextRequest();
      ParseInput();
    }
  }

  void Tick(TimePoint now) override {
    const Limits& limits = context_.limits;
    if (head_timer_.HasExpired(now, limits.head)) {
      Reject(408, TookTooLong("the request head", limits.head));
    } else if (body_timer_.HasExpired(now, limits.body)) {
      Reject(408, TookTooLong("the request body", limits.body));
    } else if (!is_active() && !output_.empty() && send_timer_.HasExpired(now, limits.send)) {
      set_problem(TookTooLong("reading the response", limits.send));
      output_ = {};
      Close();
    } else if (idle_timer_.HasExpired(now, limits.idle)) {
      Close();
    } else if (is_active()) {
      exchange_->OnTick(now);
    }
  }

  void Shutdown() override {
    keeps_alive_ = false;
    is_active() ? exchange_->OnShutdown() : Close();
  }

  bool wants_input() const override {
    // A client that does not read its responses cannot send more requests.
    return is_closing_ || (parser_->is_done() ? input_.size() <= context_.limits.head_bytes
                                              : output_.size() < kMaxUnsentBytes);
  }
  bool has_request() const override { return stage_ != Stage::kHead; }
  bool is_done() const override { return is_closing_ && output_.empty(); }
  size_t unsent_bytes() const override { return output_.size(); }

 private:
  enum class Stage { kHead, kOpen, kStreaming, kComplete };

  bool is_active() const {
    return (stage_ == Stage::kOpen || stage_ == Stage::kStreaming) && exchange_ != nullptr;
  }

  void StartNextRequest() {
    exchange_.reset();
    parser_.emplace(request_, context_.limits.head_bytes);
    stage_ = Stage::kHead;
    is_waiting_ = false;
    omits_body_ = false;
    is_idle_ = true;
    idle_timer_.Restart();
  }

  void ParseInput() {
    std::string_view rest = input_;
    Parse(rest);
    input_.erase(0, input_.size() - rest.size());
    if (input_.empty()) {
      std::string().swap(input_);
    }
  }

  void Parse(std::string_view& input) {
    if (!input.empty() && std::exchange(is_idle_, false)) {
      idle_timer_.Stop();
      head_timer_.Restart();
    }
    while (!input.empty() && !is_closing_ && !parser_->is_done()) {
      if (auto fixed = stage_ == Stage::kHead
                           ? WithCarriageReturns(input, context_.limits.head_bytes)
                           : std::nullopt) {
        input = input_ = *std::move(fixed);
      }
      const RequestParser::ErrorCode error = parser_->Step(input);
      const bool needs_more = error == boost::beast::http::error::need_more;
      if (error == boost::beast::http::error::header_limit ||
          (needs_more && input.size() > context_.limits.head_bytes)) {
        return Reject(431, fmt::format("the request head is larger than {} bytes",
                                       context_.limits.head_bytes));
      }
      // Beast also waits for more if a short request line ends the head.
      if (needs_more && stage_ == Stage::kHead && input.ends_with("\r\n\r\n")) {
        return Reject(400, "the request is not valid HTTP: its first line is incomplete");
      }
      if (needs_more) {
        return;
      }
      if (error) {
        return Reject(400, "the request is not valid HTTP: " + error.message());
      }
      Dispatch();
    }
  }

  // Passes the result of one step of the parser to the application.
  void Dispatch() {
    if (stage_ == Stage::kHead && parser_->is_header_done()) {
      OpenExchange();
    }
    if (!parser_->body().empty() && is_active()) {
      exchange_->OnBody(parser_->body());
    }
    if (parser_->is_done()) {
      body_timer_.Stop();
      if (is_active()) {
        exchange_->OnEndOfBody();
      }
    }
  }

  void OpenExchange() {
    if (!request_.Find("transfer-encoding").empty() && !parser_->chunked()) {
      return Reject(400, "the only supported Transfer-Encoding is chunked");
    }
    head_timer_.Stop();
    body_timer_.Restart();
    stage_ = Stage::kOpen;
    omits_body_ = request_.method() == "HEAD";
    const bool kept_alive = keeps_alive_ && parser_->keep_alive() && !parser_->is_http10();
    const std::string_view expect = request_.Find("expect");
    const bool expects_continue =
        !parser_->is_done() && !parser_->is_http10() &&
        boost::beast::iequals({expect.data(), expect.size()}, "100-continue");
    // After a refusal, such a client may or may not send the body, so the connection must end.
    keeps_alive_ = kept_alive && !expects_continue;
    exchange_ = context_.handler.Open(request_, *this);
    if (stage_ == Stage::kOpen && expects_continue) {
      keeps_alive_ = kept_alive;
      Queue("HTTP/1.1 100 Continue\r\n\r\n");
    }
  }

  void Queue(std::string bytes) {
    output_.Push(std::move(bytes));
    context_.on_output();
  }

  // `framing` is the header that delimits the body, with its end of line.
  void QueueHead(int status, Headers headers, std::string_view framing) {
    const auto reason =
        boost::beast::http::obsolete_reason(static_cast<boost::beast::http::status>(status));
    std::string head;
    head.reserve(256);
    fmt::format_to(std::back_inserter(head), "HTTP/1.1 {} {}\r\n", status,
                   std::string_view(reason.data(), reason.size()));
    for (const Header& header : headers) {
      head.append(header.name).append(": ").append(header.value).append("\r\n");
    }
    head.append(framing).append(keeps_alive_ ? "\r\n" : "Connection: close\r\n\r\n");
    Queue(std::move(head));
  }

  // The rest of the request's body is discarded, within its time limit.
  void Complete() {
    stage_ = Stage::kComplete;
    send_timer_.Restart();
    if (!keeps_alive_) {
      Close();
    } else if (!parser_->is_done()) {
      body_timer_.Restart();
    }
    context_.on_output();
  }

  void Cancel() {
    const bool was_active = is_active();
    stage_ = Stage::kComplete;
    if (was_active) {
      exchange_->OnCancel();
    }
  }

  // Ends the session once the queued bytes have been produced.
  void Close() {
    is_closing_ = true;
    head_timer_.Stop();
    body_timer_.Stop();
    idle_timer_.Stop();
    send_timer_.Restart();
    Cancel();
    context_.on_output();
  }

  void Reject(int status, std::string problem) {
    const bool can_respond = stage_ == Stage::kHead || stage_ == Stage::kOpen;
    Close();
    if (can_respond) {
      stage_ = Stage::kOpen;
      keeps_alive_ = false;
      SendText(*this, status, problem + "\n");
    }
    set_problem(std::move(problem));
  }

  // Response
  void Send(int status, Headers headers, std::string body) override {
    if (stage_ != Stage::kOpen) {
      return;
    }
    QueueHead(status, headers, fmt::format("Content-Length: {}\r\n", body.size()));
    if (!omits_body_) {
      Queue(std::move(body));
    }
    Complete();
  }
  void Begin(int status, Headers headers) override {
    if (stage_ == Stage::kOpen) {
      stage_ = Stage::kStreaming;
      QueueHead(status, headers, parser_->is_http10() ? "" : "Transfer-Encoding: chunked\r\n");
    }
  }
  void Write(std::string data) override {
    if (stage_ != Stage::kStreaming || data.empty() || omits_body_) {
      return;
    }
    if (parser_->is_http10()) {
      return Queue(std::move(data));
    }
    output_.Push(fmt::format("{:x}\r\n", data.size()));
    output_.Push(std::move(data));
    Queue("\r\n");
  }
  void End(Headers /*trailers*/) override {
    if (stage_ == Stage::kStreaming) {
      Queue(omits_body_ || parser_->is_http10() ? "" : "0\r\n\r\n");
      Complete();
    }
  }
  void Abort() override {
    if (stage_ != Stage::kComplete) {
      keeps_alive_ = false;
      Complete();
    }
  }
  bool IsWritable() override {
    const bool is_full = output_.size() >= kMaxUnsentBytes;
    is_waiting_ = is_waiting_ || is_full;
    return !is_full;
  }
  void RestartBodyTimer() override {
    if (stage_ != Stage::kComplete && !parser_->is_done()) {
      body_timer_.Restart();
    }
  }
  void StopBodyTimer() override {
    if (stage_ != Stage::kComplete) {
      body_timer_.Stop();
    }
  }

  const Context& context_;
  Request request_;
  std::optional<RequestParser> parser_;
  std::string input_;  // that the parser has not consumed
  ByteQueue output_;
  Stage stage_ = Stage::kHead;
  bool keeps_alive_ = context_.limits.keeps_alive;
  bool is_closing_ = false;
  bool is_idle_ = false;     // no byte has arrived since the previous request
  bool is_waiting_ = false;  // the exchange expects OnWritable
  bool omits_body_ = false;
  TickTimer head_timer_;
  TickTimer body_timer_;
  TickTimer send_timer_;
  TickTimer idle_timer_;
  std::unique_ptr<Exchange> exchange_;  // last, so that it is destroyed first
};

}  // namespace

std::unique_ptr<Session> NewHttp1Session(const Session::Context& context) {
  return std::make_unique<Http1Session>(context);
}

}  // namespace kvorum::http
