#include "server/net/http/grpc_framing.h"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <utility>

#include "server/base/errors.h"

namespace kvorum::http {
namespace {

bool IsPrintable(unsigned char byte) { return byte >= ' ' && byte <= '~'; }

}  // namespace

std::string GrpcPrefixOf(size_t size) {
  return {'\0', static_cast<char>(size >> 24), static_cast<char>(size >> 16),
          static_cast<char>(size >> 8), static_cast<char>(size)};
}

size_t MessageSizeOf(std::string_view prefix) {
  size_t size = 0;
  for (const char byte : prefix.substr(1)) {
    size = size << 8 | static_cast<uint8_t>(byte);
  }
  return size;
}

std::string EscapeForHeader(std::string_view text) {
  constexpr size_t kMaxBytes = 2048;  // some clients accept only 8 KiB of headers
  std::string escaped;
  for (const char c : text.substr(0, kMaxBytes)) {
    const auto byte = static_cast<unsigned char>(c);
    if (IsPrintable(byte) && byte != '%') {
      escaped += c;
    } else {
      escaped += fmt::format("%{:02X}", byte);
    }
  }
  return escaped;
}

std::string UnescapeHeader(std::string_view text) {
  std::string plain;
  for (size_t at = 0; at < text.size(); ++at) {
    unsigned char byte = 0;
    if (text[at] == '%' && at + 3 <= text.size() &&
        std::from_chars(&text[at + 1], &text[at + 1] + 2, byte, 16).ec == std::errc() &&
        IsPrintable(byte)) {
      plain += static_cast<char>(byte);
      at += 2;
    } else {
      plain += text[at] == '%' ? "%" : EscapeForHeader(text.substr(at, 1));
    }
  }
  return plain;
}

void SendGrpcStatus(Response& response, const absl::Status& status) {
  const std::string code = std::to_string(status.raw_code());
  const std::string message = EscapeForHeader(MessageOf(status));
  const Header headers[] = {kGrpcContentType, {"grpc-status", code}, {"grpc-message", message}};
  response.Send(200, headers, "");
}

void SendGrpcMessage(Response& response, std::string message) {
  static constexpr Header kOk = {"grpc-status", "0"};
  response.Begin(200, {&kGrpcContentType, 1});
  response.Write(GrpcPrefixOf(message.size()));
  response.Write(std::move(message));
  response.End({&kOk, 1});
}

absl::Status UnaryBody::Append(std::string_view data) {
  const std::string_view piece = data.substr(0, kGrpcPrefixBytes - prefix_.size());
  data.remove_prefix(piece.size());
  prefix_ += piece;
  if (prefix_.size() < kGrpcPrefixBytes) {
    return absl::OkStatus();
  }
  const size_t size = MessageSizeOf(prefix_);
  if (prefix_[0] != 0) {
    return absl::UnimplementedError("compressed messages are not supported");
  }
  if (size > max_bytes_) {
    return absl::ResourceExhaustedError(
        fmt::format("the message has {} bytes, and the limit is {}", size, max_bytes_));
  }
  if (message_.size() + data.size() > size) {
    return absl::InternalError("the call has more than one message");
  }
  message_.reserve(size);
  message_ += data;
  return absl::OkStatus();
}

absl::StatusOr<std::string> UnaryBody::Take() {
  if (prefix_.size() < kGrpcPrefixBytes || message_.size() != MessageSizeOf(prefix_)) {
    return absl::InternalError("the call has no complete message");
  }
  return std::move(message_);
}

}  // namespace kvorum::http
