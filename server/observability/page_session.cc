#include "server/observability/page_session.h"

#include <utility>
#include <vector>

namespace kvorum {

PageSession::PageSession()
    : context_{.handler = *this, .limits = {.keeps_alive = false}, .on_output = [] {}},
      session_(http::NewHttp1Session(context_)) {}

std::unique_ptr<http::Exchange> PageSession::Open(const http::Request& request,
                                                  http::Response& response) {
  head_ = Head{.method = std::string(request.method()),
               .path = std::string(request.path()),
               .query = std::string(request.query()),
               .host = std::string(request.Find("host"))};
  response_ = &response;
  return std::make_unique<http::Exchange>();  // which ignores a body
}

void PageSession::Send(int status, std::string_view content_type, std::string_view header_lines,
                       std::string body) {
  std::vector<http::Header> headers = {{"Content-Type", content_type}};
  while (!header_lines.empty()) {
    const std::string_view line = header_lines.substr(0, header_lines.find("\r\n"));
    const size_t colon = line.find(": ");
    headers.push_back({line.substr(0, colon), line.substr(colon + 2)});
    header_lines = header_lines.substr(line.size() + 2);
  }
  response_->Send(status, headers, std::move(body));
}

std::string PageSession::TakeOutput() {
  std::string all;
  while (session_->unsent_bytes() > 0) {
    std::string part;
    session_->Produce(part);
    all += part;
  }
  return all;
}

}  // namespace kvorum
