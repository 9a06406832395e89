#pragma once

#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>

#include "server/net/http/handler.h"

namespace kvorum::http {

// Adapts Beast's parser of one HTTP/1 request, so that it allocates nothing and copies no body.
class RequestParser final : public boost::beast::http::basic_parser<true> {
 public:
  using ErrorCode = boost::beast::error_code;

  // Stores the head in `request`.
  RequestParser(Request& request, size_t max_head_bytes)
      : request_(request), max_head_bytes_(max_head_bytes) {
    request.Clear();
    header_limit(static_cast<uint32_t>(max_head_bytes));
    body_limit(std::numeric_limits<uint64_t>::max());
  }

  // Parses the head, a piece of the body or a chunk's frame, and removes it from `input`.
  ErrorCode Step(std::string_view& input) {
    ErrorCode error;
    body_ = {};
    input.remove_prefix(put(boost::asio::const_buffer(input.data(), input.size()), error));
    return error;
  }

  // Returns the piece of the body that the last step found in its input.
  std::string_view body() const { return body_; }
  bool is_http10() const { return is_http10_; }

 private:
  using Text = boost::beast::string_view;
  using FieldName = boost::beast::http::field;

  static std::string_view ViewOf(Text text) { return {text.data(), text.size()}; }

  void on_request_impl(boost::beast::http::verb /*verb*/, Text method, Text target, int version,
                       ErrorCode& /*error*/) override {
    request_.Add(":method", ViewOf(method));
    request_.Add(":path", ViewOf(target));
    is_http10_ = version == 10;
  }
  void on_field_impl(FieldName /*field*/, Text name, Text value, ErrorCode& error) override {
    if (is_header_done()) {
      return;  // a trailer
    }
    request_.Add(ViewOf(name), ViewOf(value));
    // Older versions of Beast apply their limit to each piece of input separately.
    if (request_.size() > max_head_bytes_) {
      error = boost::beast::http::error::header_limit;
    }
  }
  size_t on_body_impl(Text body, ErrorCode& /*error*/) override {
    body_ = ViewOf(body);
    return body.size();
  }
  size_t on_chunk_body_impl(uint64_t /*remaining*/, Text body, ErrorCode& error) override {
    return on_body_impl(body, error);
  }

  void on_response_impl(int /*code*/, Text /*reason*/, int /*version*/,
                        ErrorCode& /*error*/) override {}
  void on_header_impl(ErrorCode& /*error*/) override {}
  void on_body_init_impl(const boost::optional<uint64_t>& /*size*/, ErrorCode& /*error*/) override {
  }
  void on_chunk_header_impl(uint64_t /*size*/, Text /*extensions*/, ErrorCode& /*error*/) override {
  }
  void on_finish_impl(ErrorCode& /*error*/) override {}
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(FieldName /*field*/, Text /*name*/, Text /*value*/,
                             ErrorCode& /*error*/) override {}
#endif

  Request& request_;
  const size_t max_head_bytes_;
  std::string_view body_;
  bool is_http10_ = false;
};

}  // namespace kvorum::http
