#pragma once

#include <poll.h>

#include <atomic>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>

#include "absl/status/statusor.h"
#include "server/base/time.h"
#include "server/base/worker_pool.h"
#include "server/net/listening_sockets.h"
#include "server/observability/page_session.h"

namespace kvorum {

// A few read-only pages over HTTP for probes and Prometheus: GET only, one request per connection,
// no more than that. It shares the protocol with http::Server, but not the loop, because it evicts
// idle connections instead of refusing a probe. Owned by the composition root. One thread serves
// the connections, and fixed pools render the pages. /livez, /readyz and /metrics each have their
// own pool, so they never wait for another page.
class HttpEndpoint {
 public:
  // At the limit, each new connection replaces the oldest idle one.
  static constexpr size_t kMaxConnections = 1024;
  // The limit while half of the process's descriptors are in use, because storage needs the rest.
  static constexpr size_t kMaxConnectionsWhenShort = 32;
  static constexpr size_t kMaxRequestBytes = 8192;
  // Applies separately to sending the request, waiting for a pool and reading the response.
  static constexpr auto kConnectionTimeLimit = std::chrono::seconds(5);

  struct Request {
    std::string_view host;  // as the client names this server: "10.0.0.1:7402"; empty: not at all
    std::string_view query = {};  // the text after the "?" of the URL, not decoded
  };
  struct Answer {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body;
    std::string_view headers = {};  // more of them, each with its end of line
  };
  using Page = std::function<Answer(const Request&)>;  // any thread
  using Pages = std::map<std::string, Page>;           // by path

  // `address` is host:port. Unavailable, naming it and the reason, if it cannot be listened on.
  static absl::StatusOr<std::unique_ptr<HttpEndpoint>> Start(const std::string& address,
                                                             Pages pages);
  ~HttpEndpoint();
  HttpEndpoint(const HttpEndpoint&) = delete;
  HttpEndpoint& operator=(const HttpEndpoint&) = delete;

  // Returns the response to `head`, a request up to its empty line, without a connection.
  static std::string Respond(const Pages& pages, std::string_view head);

 private:
  // The result of a task in a pool. The task may outlive its connection.
  struct Response {
    // From the start of the task until `is_ready`, only the task may use these.
    PageSession session;
    std::string bytes;
    std::atomic<bool> is_ready = false;
  };

  // One request on its way in, or its answer on its way out.
  struct Connection {
    enum class Phase { kReceiving, kRendering, kSending };

    Connection(int socket, TimePoint limit) : fd(socket), deadline(limit) {}

    const int fd;
    Phase phase = Phase::kReceiving;
    TimePoint deadline;  // of this phase
    size_t received = 0;
    const std::shared_ptr<Response> response = std::make_shared<Response>();
    size_t sent = 0;
  };

  HttpEndpoint(ListeningSockets sockets, Pages pages);

  void Run();
  void Serve(TimePoint now, std::span<const pollfd> polled);
  void Accept(int listener, TimePoint now);
  void CloseOldest();
  void Render(Connection& connection, TimePoint now);
  static pollfd WhatToPoll(const Connection& connection);
  // True while the connection is to be kept.
  bool Receive(Connection& connection, TimePoint now);
  static bool Send(Connection& connection);

  const Pages pages_;
  const ListeningSockets sockets_;
  const int stop_event_;
  const int response_event_;
  std::map<std::string, WorkerPool, std::less<>> pools_;  // by path; "" renders all other paths
  std::list<Connection> connections_;                     // of the thread, as what follows
  TimePoint accept_from_;  // later than now after the system had no descriptor for one
  std::thread thread_;
};

}  // namespace kvorum
