#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/net/http/session.h"

namespace kvorum {

// The HTTP/1 state of one connection of HttpEndpoint, which serves a single request.
class PageSession final : private http::Handler {
 public:
  struct Head {
    std::string method;
    std::string path;
    std::string query;
    std::string host;
  };

  PageSession();
  PageSession(const PageSession&) = delete;
  PageSession& operator=(const PageSession&) = delete;

  void Receive(std::string_view bytes) { session_->Receive(bytes); }
  // Returns the head of the request once it is complete.
  const std::optional<Head>& head() const { return head_; }
  // Returns true if the request is malformed. The output then has the error.
  bool is_refused() const { return !session_->problem().empty(); }

  // `header_lines` has further headers, as "Name: value\r\n". REQUIRES: head() has a value.
  void Send(int status, std::string_view content_type, std::string_view header_lines,
            std::string body);
  // Returns all bytes for the client.
  std::string TakeOutput();

 private:
  std::unique_ptr<http::Exchange> Open(const http::Request& request,
                                       http::Response& response) override;

  const http::Session::Context context_;
  const std::unique_ptr<http::Session> session_;
  std::optional<Head> head_;
  http::Response* response_ = nullptr;  // owned by `session_`
};

}  // namespace kvorum
