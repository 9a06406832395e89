#include "server/etcd/gateway/json_exchange.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/net/http/grpc_framing.h"

namespace kvorum::etcd {
namespace {

constexpr http::Header kJsonContentType = {"Content-Type", "application/json"};
// A unary response that arrives in parts is sent in chunks once it is this large.
constexpr size_t kJsonChunkBytes = size_t{64} << 10;

int HttpStatusOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kOutOfRange:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kCancelled:
      return 499;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
      return 503;
    case absl::StatusCode::kDeadlineExceeded:
      return 504;
    default:
      return 500;
  }
}

// Also has the fields of etcd 3.5, by which older versions of Patroni recognize an error.
std::string JsonOfError(const absl::Status& status, bool is_stream) {
  std::string message;
  AppendJsonString(MessageOf(status), message);
  const std::string older = is_stream ? fmt::format(R"("grpc_code":{},"http_code":{})",
                                                    status.raw_code(), HttpStatusOf(status.code()))
                                      : R"("error":)" + message;
  return fmt::format(R"({{"code":{},"message":{},{}}})", status.raw_code(), message, older);
}

}  // namespace

void SendJsonError(http::Response& response, const absl::Status& status) {
  const std::string challenge = http::EscapeForHeader(MessageOf(status));
  const http::Header headers[] = {kJsonContentType, {"WWW-Authenticate", challenge}};
  response.Send(HttpStatusOf(status.code()),
                {headers, absl::IsUnauthenticated(status) ? size_t{2} : size_t{1}},
                JsonOfError(status, /*is_stream=*/false));
}

void JsonExchange::OnBody(std::string_view data) {
  // Base64 takes a third more. The rest is for the fields' names and white space.
  const size_t max_text_bytes = max_message_bytes() / 2 * 3;
  while (!data.empty() && wants_requests()) {
    const absl::StatusOr<std::string_view> piece = splitter_.Take(data);
    if (!piece.ok()) {
      return Fail(piece.status());
    }
    if (piece->empty()) {
      return;
    }
    if (request_.empty()) {
      NoteFirstByte();
    }
    const size_t size = request_.size() + piece->size();
    if (size > max_text_bytes) {
      return Fail(absl::ResourceExhaustedError(
          fmt::format("grpc: received message larger than max ({} vs. {})", size, max_text_bytes)));
    }
    if (!Reserve(size)) {
      return;
    }
    if (splitter_.is_inside()) {
      request_ += *piece;
    } else if (request_.empty()) {
      DeliverJson(*piece);
    } else {
      std::string whole;
      whole.swap(request_);
      DeliverJson(whole.append(*piece));
    }
  }
}

void JsonExchange::OnTick(TimePoint now) {
  if (timeout_ == Duration::zero()) {
    return;
  }
  deadline_ = std::min(deadline_, now + timeout_);
  if (now >= deadline_) {
    Fail(absl::DeadlineExceededError("context deadline exceeded"));
  }
}

void JsonExchange::DeliverJson(std::string_view json) {
  const absl::StatusOr<std::string> message = JsonToWire(json, *route().request);
  if (!message.ok()) {
    Fail(message.status());
  } else if (CheckSize(message->size())) {
    Deliver(*message);
  }
}

void JsonExchange::EndRequests() {
  if (splitter_.is_inside()) {
    Fail(absl::InvalidArgumentError("unexpected EOF"));
  } else if (!route().streams_requests) {
    Deliver("");
  }
}

void JsonExchange::Send(std::string message) {
  BeginMessage(message.size());
  if (!message.empty()) {
    SendPart(std::move(message));
  }
}

void JsonExchange::BeginMessage(size_t size) {
  missing_bytes_ = size;
  text_ += route().streams_responses ? R"({"result":)" : "";
  writer_.Begin(*route().response->GetDescriptor(), size, text_);
  if (size == 0) {
    EndMessage();
  }
}

void JsonExchange::SendPart(std::string part) {
  if (part.empty()) {
    return;
  }
  if (!writer_.Add(part, text_)) {
    return Abandon(absl::InternalError("the response cannot be converted to JSON"));
  }
  missing_bytes_ -= part.size();
  if (missing_bytes_ == 0) {
    EndMessage();
  } else if (text_.size() >= kJsonChunkBytes) {
    WriteText();
  }
}

void JsonExchange::EndMessage() {
  if (route().streams_responses) {
    text_ += "}\n";
    WriteText();
  }
}

void JsonExchange::WriteText() {
  if (!std::exchange(has_begun_, true)) {
    response().Begin(200, {&kJsonContentType, 1});
  }
  response().Write(std::exchange(text_, std::string()));
}

void JsonExchange::WriteStatus(const absl::Status& status) {
  std::string().swap(request_);
  const bool is_stream = route().streams_responses;
  if (status.ok() && missing_bytes_ == 0 && !has_begun_) {
    return response().Send(200, {&kJsonContentType, 1}, std::move(text_));
  }
  if (status.ok() && missing_bytes_ == 0) {
    WriteText();
    return response().End({});
  }
  if (status.ok() || (has_begun_ && (!is_stream || missing_bytes_ != 0))) {
    return response().Abort();  // inside a message
  }
  if (!is_stream) {
    return SendJsonError(response(), status);
  }
  std::string line = fmt::format("{{\"error\":{}}}\n", JsonOfError(status, /*is_stream=*/true));
  if (!has_begun_) {
    return response().Send(HttpStatusOf(status.code()), {&kJsonContentType, 1}, std::move(line));
  }
  response().Write(std::move(line));
  response().End({});
}

}  // namespace kvorum::etcd
