#pragma once

#include <string>
#include <string_view>

#include "server/observability/http_endpoint.h"

namespace kvorum::fuzz {

// Checks `bytes` as the head of a request to the HTTP listener.
inline std::string HttpRequestFault(std::string_view bytes) {
  static const HttpEndpoint::Pages pages = {
      {"/livez", [](const auto&) { return HttpEndpoint::Answer{.body = "ok\n"}; }}};
  const std::string answer = HttpEndpoint::Respond(pages, bytes);
  if (!answer.starts_with("HTTP/1.1 ") || answer.find("\r\n\r\n") == std::string::npos) {
    return "answered with what is no HTTP";
  }
  const bool is_asked = bytes.starts_with("GET /livez") || bytes.starts_with("HEAD /livez");
  return is_asked || !answer.starts_with("HTTP/1.1 200 ") ? "" : "a page that nobody has asked for";
}

}  // namespace kvorum::fuzz
