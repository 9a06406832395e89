#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/worker_pool.h"
#include "server/net/http/server.h"

namespace kvorum {

// Serves read-only pages over HTTP for probes, Prometheus and the web UI, with one request for each
// connection. Owned by the composition root. The server's loop moves the bytes, and fixed pools
// render the pages. /livez, /readyz and /metrics each have their own pool, so they never wait for
// another page.
class HttpEndpoint final : private http::Handler {
 public:
  struct Request {
    std::string_view host;        // the Host header, such as "10.0.0.1:7402", or empty
    std::string_view query = {};  // the text after the "?" of the URL, not decoded
  };
  struct Answer {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body;
    http::Headers headers = {};  // further ones, which must have static storage
  };
  using Page = std::function<Answer(const Request&)>;  // any thread
  using Pages = std::map<std::string, Page>;           // by path

  // `address` is host:port. Returns UNAVAILABLE with the reason if it cannot be listened on.
  static absl::StatusOr<std::unique_ptr<HttpEndpoint>> Start(const std::string& address,
                                                             Pages pages);
  // Closes the connections, and waits for the pages that are being rendered.
  ~HttpEndpoint() override;
  HttpEndpoint(const HttpEndpoint&) = delete;
  HttpEndpoint& operator=(const HttpEndpoint&) = delete;

 private:
  explicit HttpEndpoint(Pages pages);

  std::unique_ptr<http::Exchange> Open(const http::Request& request,
                                       http::Response& response) override;

  const Pages pages_;
  http::Server server_;
  // By path, where "" renders all other paths. They post to `server_`, so they are destroyed first.
  std::map<std::string, WorkerPool> pools_;
};

}  // namespace kvorum
