#include "server/observability/http_endpoint.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/status_macros.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr int kPollMs = 500;  // at least so often overdue connections are closed
constexpr Duration kPause = std::chrono::milliseconds(100);
// Small, so that a new connection is polled before later ones can displace it.
constexpr int kAcceptsPerPoll = 8;
// The path that each pool renders, and its number of threads.
constexpr std::pair<std::string_view, int> kPools[] = {
    {"/livez", 1}, {"/readyz", 1}, {"/metrics", 2}, {"", 4}};

HttpEndpoint::Answer AnswerOf(const HttpEndpoint::Pages& pages, const PageSession::Head& head) {
  if (head.method != "GET" && head.method != "HEAD") {
    return {.status = 405, .body = "only GET and HEAD\n"};
  }
  const auto page = pages.find(head.path);
  return page == pages.end() ? HttpEndpoint::Answer{.status = 404, .body = "no such page\n"}
                             : page->second({.host = head.host, .query = head.query});
}

std::string Serialize(HttpEndpoint::Answer answer, PageSession& session) {
  session.Send(answer.status, answer.content_type, answer.headers, std::move(answer.body));
  return session.TakeOutput();
}

// The kernel assigns the lowest free descriptor, so all descriptors below a new `fd` are in use.
bool AreDescriptorsShort(int fd) {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 && static_cast<rlim_t>(fd) >= limit.rlim_cur / 2;
}

}  // namespace

std::string HttpEndpoint::Respond(const Pages& pages, std::string_view head) {
  PageSession session;
  session.Receive(std::string(head) + "\r\n\r\n");
  return session.head().has_value() ? Serialize(AnswerOf(pages, *session.head()), session)
                                    : session.TakeOutput();
}

absl::StatusOr<std::unique_ptr<HttpEndpoint>> HttpEndpoint::Start(const std::string& address,
                                                                  Pages pages) {
  KVORUM_ASSIGN_OR_RETURN(ListeningSockets sockets,
                          ListeningSockets::Open("http-listener", address));
  std::unique_ptr<HttpEndpoint> endpoint(new HttpEndpoint(std::move(sockets), std::move(pages)));
  endpoint->thread_ = std::thread([raw = endpoint.get()] { raw->Run(); });
  return endpoint;
}

HttpEndpoint::HttpEndpoint(ListeningSockets sockets, Pages pages)
    : pages_(std::move(pages)),
      sockets_(std::move(sockets)),
      stop_event_(::eventfd(0, EFD_CLOEXEC)),
      response_event_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  KVORUM_CHECK(stop_event_ >= 0 && response_event_ >= 0,
               "cannot create a file descriptor for the http-listener: {}", std::strerror(errno));
  for (const auto& [path, threads] : kPools) {
    pools_.try_emplace(std::string(path), threads);
  }
}

HttpEndpoint::~HttpEndpoint() {
  eventfd_write(stop_event_, 1);
  thread_.join();
  pools_.clear();  // waits for pages that are being rendered
  ::close(stop_event_);
  ::close(response_event_);
}

pollfd HttpEndpoint::WhatToPoll(const Connection& connection) {
  if (connection.phase == Connection::Phase::kReceiving) {
    return {.fd = connection.fd, .events = POLLIN, .revents = 0};
  }
  const bool is_sending = connection.phase == Connection::Phase::kSending;
  return {.fd = is_sending ? connection.fd : -1, .events = POLLOUT, .revents = 0};
}

void HttpEndpoint::Run() {
  pthread_setname_np(pthread_self(), "kv-http");
  std::vector<pollfd> polled;
  while (true) {
    polled.assign({{.fd = stop_event_, .events = POLLIN, .revents = 0},
                   {.fd = response_event_, .events = POLLIN, .revents = 0}});
    const bool accepts = ReadClock().now >= accept_from_;
    for (const int fd : sockets_.fds()) {
      polled.push_back({.fd = accepts ? fd : -1, .events = POLLIN, .revents = 0});
    }
    for (const Connection& connection : connections_) {
      polled.push_back(WhatToPoll(connection));
    }
    ::poll(polled.data(), polled.size(), kPollMs);
    if (polled[0].revents != 0) {
      break;
    }
    eventfd_t ignored = 0;
    eventfd_read(response_event_, &ignored);
    const TimePoint now = ReadClock().now;
    const size_t listeners = sockets_.fds().size();
    Serve(now, std::span(polled).subspan(2 + listeners));
    for (const pollfd& listener : std::span(polled).subspan(2, listeners)) {
      if (listener.revents != 0) {
        Accept(listener.fd, now);
      }
    }
  }
  for (const Connection& connection : connections_) {
    ::close(connection.fd);
  }
  connections_.clear();  // so that the pools skip their requests
}

void HttpEndpoint::Serve(TimePoint now, std::span<const pollfd> polled) {
  auto entry = polled.begin();
  for (auto it = connections_.begin(); it != connections_.end(); ++entry) {
    if (it->phase == Connection::Phase::kRendering && it->response->is_ready) {
      it->phase = Connection::Phase::kSending;
      it->deadline = now + kConnectionTimeLimit;
    }
    bool keep = it->deadline > now;
    if (keep && entry->revents != 0) {
      keep = it->phase == Connection::Phase::kSending ? Send(*it) : Receive(*it, now);
    }
    if (!keep) {
      ::close(it->fd);
    }
    it = keep ? std::next(it) : connections_.erase(it);
  }
}

void HttpEndpoint::Accept(int listener, TimePoint now) {
  for (int i = 0; i < kAcceptsPerPoll; ++i) {
    const int fd = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
      // accept4 reports EMFILE even if no connection is waiting, which is known only at first.
      if (errno == EMFILE && i == 0 && !connections_.empty()) {
        CloseOldest();
      } else if (i == 0 && errno != EAGAIN && errno != EINTR && errno != ECONNABORTED) {
        accept_from_ = now + kPause;  // the socket stays readable meanwhile
      }
      return;
    }
    const size_t limit = AreDescriptorsShort(fd) ? kMaxConnectionsWhenShort : kMaxConnections;
    // Closing only one would free a low descriptor, which hides the shortage from the next accept.
    while (connections_.size() >= limit) {
      CloseOldest();
    }
    connections_.emplace_back(fd, now + kConnectionTimeLimit);
  }
}

// Prefers an idle connection, but only in the older half, because a new one may be a probe whose
// request has not been read yet.
void HttpEndpoint::CloseOldest() {
  const auto middle = std::next(connections_.begin(), std::ssize(connections_) / 2);
  const auto idle = std::find_if(connections_.begin(), middle, [](const Connection& connection) {
    return connection.phase == Connection::Phase::kReceiving;
  });
  const auto closed = idle == middle ? connections_.begin() : idle;
  ::close(closed->fd);
  connections_.erase(closed);
}

bool HttpEndpoint::Receive(Connection& connection, TimePoint now) {
  char bytes[kMaxRequestBytes];
  const ssize_t count = ::recv(connection.fd, bytes, sizeof(bytes), 0);
  if (count <= 0) {
    return count < 0 && (errno == EAGAIN || errno == EINTR);
  }
  connection.received += static_cast<size_t>(count);
  PageSession& session = connection.response->session;
  session.Receive({bytes, static_cast<size_t>(count)});
  if (session.is_refused()) {
    connection.response->bytes = session.TakeOutput();
    connection.phase = Connection::Phase::kSending;
  } else if (session.head().has_value()) {
    Render(connection, now);
  }
  return session.head().has_value() || connection.received <= kMaxRequestBytes;
}

void HttpEndpoint::Render(Connection& connection, TimePoint now) {
  connection.phase = Connection::Phase::kRendering;
  connection.deadline = kNever;
  const auto own = pools_.find(connection.response->session.head()->path);
  WorkerPool& pool = own != pools_.end() ? own->second : pools_.at("");
  pool.Submit([this, weak = std::weak_ptr(connection.response),
               latest = now + kConnectionTimeLimit](const absl::Status& admitted) {
    const std::shared_ptr<Response> response = weak.lock();
    if (response == nullptr) {
      return;  // the connection was closed
    }
    response->bytes =
        Serialize(admitted.ok() && ReadClock().now < latest
                      ? AnswerOf(pages_, *response->session.head())
                      : Answer{.status = 503, .body = "too many requests; try again\n"},
                  response->session);
    response->is_ready = true;
    eventfd_write(response_event_, 1);
  });
}

bool HttpEndpoint::Send(Connection& connection) {
  const std::string& bytes = connection.response->bytes;
  const ssize_t count = ::send(connection.fd, bytes.data() + connection.sent,
                               bytes.size() - connection.sent, MSG_NOSIGNAL);
  if (count < 0) {
    return errno == EAGAIN || errno == EINTR;
  }
  connection.sent += static_cast<size_t>(count);
  return connection.sent < bytes.size();
}

}  // namespace kvorum
