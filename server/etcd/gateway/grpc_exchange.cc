#include "server/etcd/gateway/grpc_exchange.h"

#include <fmt/format.h>
#define ZLIB_CONST
#include <zlib.h>

#include <cstdint>
#include <limits>
#include <memory>
#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/net/http/grpc_framing.h"

namespace kvorum::etcd {
namespace {

constexpr size_t kInflateStepBytes = size_t{64} << 10;

}  // namespace

GrpcExchange::GrpcExchange(const Route& route, const http::Request& request,
                           http::Response& response, size_t max_message_bytes)
    : CallExchange(route, response, max_message_bytes),
      uses_gzip_(request.Find("grpc-encoding") == "gzip") {}

void GrpcExchange::OnBody(std::string_view data) {
  while (!data.empty() && wants_requests()) {
    if (prefix_.size() < http::kGrpcPrefixBytes && !ReadPrefix(data)) {
      return;
    }
    const std::string_view piece = data.substr(0, message_size_ - message_.size());
    data.remove_prefix(piece.size());
    if (piece.size() == message_size_) {
      EndMessage(piece);
      continue;
    }
    message_.reserve(message_size_);
    message_ += piece;
    if (message_.size() == message_size_) {
      std::string whole;
      whole.swap(message_);
      EndMessage(whole);
    }
  }
}

bool GrpcExchange::ReadPrefix(std::string_view& data) {
  if (prefix_.empty()) {
    NoteFirstByte();
  }
  const std::string_view piece = data.substr(0, http::kGrpcPrefixBytes - prefix_.size());
  data.remove_prefix(piece.size());
  prefix_ += piece;
  if (prefix_.size() < http::kGrpcPrefixBytes) {
    return false;
  }
  message_size_ = http::MessageSizeOf(prefix_);
  const auto flag = static_cast<uint8_t>(prefix_[0]);
  if (flag > 1) {
    Fail(absl::InternalError(fmt::format("grpc: received unexpected payload format {}", flag)));
  } else if (flag == 1 && !uses_gzip_) {
    Fail(absl::InternalError("grpc: compressed flag set with identity or empty encoding"));
  }
  return CheckSize(message_size_) && Reserve(message_size_);
}

void GrpcExchange::EndMessage(std::string_view message) {
  const bool is_compressed = prefix_[0] == 1;
  prefix_.clear();
  is_compressed ? DeliverInflated(message) : Deliver(message);
}

void GrpcExchange::DeliverInflated(std::string_view compressed) {
  constexpr int kGzipFormat = 16 + MAX_WBITS;
  z_stream zlib{};
  KVORUM_CHECK(inflateInit2(&zlib, kGzipFormat) == Z_OK, "zlib is out of memory");
  const std::unique_ptr<z_stream, int (*)(z_stream*)> closer(&zlib, &inflateEnd);
  zlib.next_in = reinterpret_cast<const Bytef*>(compressed.data());
  zlib.avail_in = static_cast<uInt>(compressed.size());
  std::string message;
  for (int result = Z_OK; result != Z_STREAM_END;) {
    message.resize(zlib.total_out + kInflateStepBytes);
    zlib.next_out = reinterpret_cast<Bytef*>(&message[zlib.total_out]);
    zlib.avail_out = kInflateStepBytes;
    result = inflate(&zlib, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END) {
      return Fail(
          absl::InternalError(fmt::format("grpc: failed to decompress the message: {}",
                                          zlib.msg != nullptr ? zlib.msg : "unexpected EOF")));
    }
    if (zlib.total_out > max_message_bytes()) {
      return Fail(absl::ResourceExhaustedError(fmt::format(
          "grpc: received message after decompression larger than max {}", max_message_bytes())));
    }
    if (!Reserve(zlib.total_out)) {
      return;
    }
  }
  if (zlib.avail_in > 0) {
    return Fail(absl::InternalError(
        "grpc: failed to decompress the message: bytes follow the end of the gzip data"));
  }
  message.resize(zlib.total_out);
  Deliver(message);
}

void GrpcExchange::EndRequests() {
  if (!prefix_.empty()) {
    Fail(absl::UnknownError("unexpected EOF"));
  } else if (!route().streams_requests) {
    Fail(absl::UnknownError("EOF"));
  }
}

void GrpcExchange::Send(std::string message) {
  BeginMessage(message.size());
  SendPart(std::move(message));
}

void GrpcExchange::BeginMessage(size_t size) {
  if (size > std::numeric_limits<uint32_t>::max()) {
    return Abandon(absl::ResourceExhaustedError("the response is larger than 4 GiB; set a limit"));
  }
  if (!std::exchange(has_begun_, true)) {
    response().Begin(200, {&http::kGrpcContentType, 1});
  }
  missing_bytes_ = size;
  response().Write(http::GrpcPrefixOf(size));
}

void GrpcExchange::SendPart(std::string part) {
  missing_bytes_ -= part.size();
  response().Write(std::move(part));
}

void GrpcExchange::WriteStatus(const absl::Status& status) {
  std::string().swap(message_);
  if (!has_begun_) {
    return http::SendGrpcStatus(response(), status);
  }
  if (missing_bytes_ != 0) {
    return response().Abort();
  }
  const std::string code = std::to_string(status.raw_code());
  const std::string message = status.ok() ? "" : http::EscapeForHeader(MessageOf(status));
  const http::Header trailers[] = {{"grpc-status", code}, {"grpc-message", message}};
  response().End({trailers, status.ok() ? size_t{1} : size_t{2}});
}

}  // namespace kvorum::etcd
