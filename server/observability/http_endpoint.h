#pragma once

#include <poll.h>

#include <atomic>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>

#include "absl/status/statusor.h"
#include "server/base/time.h"
#include "server/net/listening_sockets.h"

namespace kvorum {

// A few read-only pages over HTTP for probes and Prometheus: GET only, one request per connection,
// no more than that. Written by hand because the server that prometheus-cpp brings takes a second
// to stop. Owned by the composition root. One thread serves the connections; each page is made on a
// thread of its own, so that no probe waits for a loop that does not answer /metrics.
class HttpEndpoint {
 public:
  static constexpr size_t kMaxConnections = 32;  // more wait in the kernel's queue
  static constexpr size_t kMaxRequestBytes = 8192;
  static constexpr auto kConnectionTimeLimit = std::chrono::seconds(5);

  struct Request {
    std::string_view host;  // as the client names this server: "10.0.0.1:7402"; empty: not at all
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

  // What is sent for `head`, the request up to its empty line.
  static std::string Respond(const Pages& pages, std::string_view head);

 private:
  // One request on its way in, or its answer on its way out.
  struct Connection {
    Connection(int socket, TimePoint limit) : fd(socket), deadline(limit) {}

    const int fd;
    const TimePoint deadline;
    std::string request;
    std::atomic<bool> has_response = false;
    std::string response;  // the maker's until there is one
    size_t sent = 0;
    std::future<void> maker;  // valid once the request is complete; last: it uses the rest
  };

  HttpEndpoint(ListeningSockets sockets, Pages pages);

  void Run();
  void Serve(TimePoint now, std::span<const pollfd> polled);
  void Accept(int listener, TimePoint now);
  static pollfd WhatToPoll(const Connection& connection);
  // True while the connection is to be kept.
  bool Receive(Connection& connection) const;
  static bool Send(Connection& connection);

  const Pages pages_;
  const ListeningSockets sockets_;
  const int stop_event_;
  const int response_event_;
  std::list<Connection> connections_;  // of the thread, as what follows
  TimePoint accept_from_;              // later than now after the system had no descriptor for one
  std::thread thread_;
};

}  // namespace kvorum
