#include "tests/unit/client/forwarder.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <string_view>
#include <utility>

namespace kvorum::client::testing {
namespace {

sockaddr_in Loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

int ConnectTo(const std::string& endpoint) {
  const sockaddr_in address = Loopback(std::atoi(endpoint.substr(endpoint.rfind(':') + 1).c_str()));
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) {
    return fd;
  }
  close(fd);
  return -1;
}

bool SendAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) {
      return false;
    }
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

}  // namespace

Forwarder::Forwarder(std::vector<std::string> targets, Kind kind)
    : targets_(std::move(targets)), kind_(kind) {
  listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address = Loopback(0);
  socklen_t size = sizeof(address);
  const bool listens = bind(listener_, reinterpret_cast<sockaddr*>(&address), size) == 0 &&
                       listen(listener_, SOMAXCONN) == 0 &&
                       getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
                       pipe(wake_) == 0;
  if (!listens) {
    std::abort();
  }
  endpoint_ = fmt::format("127.0.0.1:{}", ntohs(address.sin_port));
  thread_ = std::thread([this] { Run(); });
}

Forwarder::~Forwarder() {
  close(wake_[1]);  // ends the thread
  thread_.join();
  close(wake_[0]);
  close(listener_);
}

std::string Forwarder::asked_for() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return asked_for_;
}

std::string Forwarder::sent() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return sent_;
}

void Forwarder::Run() {
  while (true) {
    std::vector<pollfd> fds{{wake_[0], POLLIN, 0}, {listener_, POLLIN, 0}};
    for (const Link& link : links_) {
      fds.push_back({link.client, POLLIN, 0});
      fds.push_back({link.server, POLLIN, 0});
    }
    poll(fds.data(), fds.size(), -1);
    if (fds[0].revents != 0) {
      break;
    }
    std::vector<Link> open;
    for (size_t i = 0; i < links_.size(); ++i) {
      const Link& link = links_[i];
      const bool goes_on = (fds[2 * i + 2].revents == 0 || Carry(link, link.client, link.server)) &&
                           (fds[2 * i + 3].revents == 0 || Carry(link, link.server, link.client));
      if (goes_on) {
        open.push_back(link);
      } else {
        close(link.client);
        close(link.server);
      }
    }
    links_ = std::move(open);
    if (fds[1].revents != 0) {
      Accept();
    }
  }
  for (const Link& link : links_) {
    close(link.client);
    close(link.server);
  }
}

void Forwarder::Accept() {
  const int client = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
  const int number = connection_count_.load();
  const int server = kind_ == Kind::kPlain || Greet(client)
                         ? ConnectTo(targets_[static_cast<size_t>(number) % targets_.size()])
                         : -1;
  if (server < 0) {
    close(client);
    return;
  }
  links_.push_back({number, client, server});
  connection_count_.store(number + 1);
}

// Handles a proxy request: "CONNECT host:port HTTP/1.1", headers and an empty line.
bool Forwarder::Greet(int client) {
  std::string request;
  char byte = 0;
  while (!request.ends_with("\r\n\r\n")) {
    if (recv(client, &byte, 1, 0) != 1) {
      return false;
    }
    request += byte;
  }
  const size_t start = request.find(' ') + 1;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    asked_for_ = request.substr(start, request.find(' ', start) - start);
  }
  return SendAll(client, "HTTP/1.1 200 OK\r\n\r\n");
}

bool Forwarder::Carry(const Link& link, int from, int to) {
  char bytes[16'384];
  const ssize_t count = recv(from, bytes, sizeof(bytes), 0);
  if (count <= 0) {
    return false;
  }
  if (from == link.client) {
    const std::lock_guard<std::mutex> lock(mutex_);
    sent_.append(bytes, static_cast<size_t>(count));
  }
  poll(nullptr, 0, static_cast<int>(delay_.load().count()));
  const bool is_forgotten = link.number < forgotten_count_.load();
  return is_forgotten || SendAll(to, std::string_view(bytes, static_cast<size_t>(count)));
}

}  // namespace kvorum::client::testing
