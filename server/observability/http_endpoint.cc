#include "server/observability/http_endpoint.h"

#include <array>
#include <chrono>
#include <functional>
#include <utility>
#include <vector>

#include "server/base/heartbeat.h"
#include "server/base/status_macros.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr size_t kMaxPageConnections = 1024;
// Applies separately to sending the request, waiting for a pool and reading the response.
constexpr Duration kPageTimeLimit = std::chrono::seconds(5);
// The path that each pool renders, and its number of threads.
constexpr auto kPagePools = std::to_array<std::pair<std::string_view, int>>(
    {{"/livez", 1}, {"/readyz", 1}, {"/metrics", 2}, {"", 4}});

// Lets the task that renders a page find out whether its request still exists.
class PageExchange final : public http::Exchange {
 public:
  explicit PageExchange(http::Response& response)
      : response_(std::make_shared<http::Response*>(&response)) {}

  std::weak_ptr<http::Response*> response() const { return response_; }

 private:
  const std::shared_ptr<http::Response*> response_;
};

void SendPage(http::Response& response, HttpEndpoint::Answer answer) {
  std::vector<http::Header> headers = {{"Content-Type", answer.content_type}};
  headers.insert(headers.end(), answer.headers.begin(), answer.headers.end());
  response.Send(answer.status, headers, std::move(answer.body));
}

}  // namespace

absl::StatusOr<std::unique_ptr<HttpEndpoint>> HttpEndpoint::Start(const std::string& address,
                                                                  Pages pages) {
  std::unique_ptr<HttpEndpoint> endpoint(new HttpEndpoint(std::move(pages)));
  KVORUM_RETURN_IF_ERROR(endpoint->server_.Listen(address, *endpoint));
  endpoint->server_.Post([&server = endpoint->server_] {
    BeatOnTimer("kv-http", [&server](Duration delay, std::function<void()> task) {
      server.RunAfter(delay, std::move(task));
    });
    server.Serve({http::Server::Port()});
  });
  return endpoint;
}

HttpEndpoint::HttpEndpoint(Pages pages)
    : pages_(std::move(pages)),
      server_({.name = "http",
               .max_connections = kMaxPageConnections,
               .evicts = true,
               .limits = {.head = kPageTimeLimit,
                          .send = kPageTimeLimit,
                          .shutdown = Duration::zero(),
                          .keeps_alive = false}}) {
  for (const auto& [path, threads] : kPagePools) {
    pools_.try_emplace(std::string(path), "kv-pages", threads);
  }
}

HttpEndpoint::~HttpEndpoint() { server_.Stop(); }

std::unique_ptr<http::Exchange> HttpEndpoint::Open(const http::Request& request,
                                                   http::Response& response) {
  const auto page = pages_.find(std::string(request.path()));
  if (request.method() != "GET" && request.method() != "HEAD") {
    http::SendText(response, 405, "only GET and HEAD\n");
    return nullptr;
  }
  if (page == pages_.end()) {
    http::SendText(response, 404, "no such page\n");
    return nullptr;
  }
  auto exchange = std::make_unique<PageExchange>(response);
  WorkerPool& pool = pools_.at(pools_.contains(page->first) ? page->first : "");
  pool.Submit([this, page, weak = exchange->response(), host = std::string(request.Find("host")),
               query = std::string(request.query()),
               latest = ReadSteadyTime() + kPageTimeLimit](const absl::Status& admitted) {
    if (weak.expired()) {
      return;
    }
    Answer answer = admitted.ok() && ReadSteadyTime() < latest
                        ? page->second({.host = host, .query = query})
                        : Answer{.status = 503, .body = "too many requests; try again\n"};
    server_.Post([weak, answer = std::move(answer)]() mutable {
      if (const std::shared_ptr<http::Response*> waiting = weak.lock()) {
        SendPage(**waiting, std::move(answer));
      }
    });
  });
  return exchange;
}

}  // namespace kvorum
