#include "server/net/http/client.h"

#include <asio/ip/tcp.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <iterator>
#include <ostream>

namespace kvorum::http {

absl::StatusOr<Reply> Get(const std::string& host, uint16_t port, const std::string& path,
                          Duration limit) {
  asio::ip::tcp::iostream stream;
  stream.expires_after(limit);
  stream.connect(host, std::to_string(port));
  if (!stream) {
    return absl::UnavailableError(stream.error().message());
  }
  stream << "GET " << path << " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
         << std::flush;
  const std::string bytes(std::istreambuf_iterator<char>(stream), {});
  boost::beast::http::response_parser<boost::beast::http::string_body> parser;
  boost::beast::error_code error;
  parser.eager(true);
  parser.put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
  if (!parser.is_done()) {
    return absl::UnavailableError(bytes.empty() ? stream.error().message()
                                                : "the response is not valid HTTP");
  }
  return Reply{.status = parser.get().result_int(), .body = parser.get().body()};
}

}  // namespace kvorum::http
