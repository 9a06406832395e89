#include "server/net/listening_sockets.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "client/common/text/address_text.h"
#include "server/base/log.h"
#include "server/base/mutex.h"
#include "server/base/status_macros.h"

namespace kvorum {
namespace {

struct BindAddress {
  sockaddr_storage bytes{};
  socklen_t size = 0;

  sockaddr* get() { return reinterpret_cast<sockaddr*>(&bytes); }
  in_port_t& port() {
    return bytes.ss_family == AF_INET6 ? reinterpret_cast<sockaddr_in6&>(bytes).sin6_port
                                       : reinterpret_cast<sockaddr_in&>(bytes).sin_port;
  }
  bool is_wildcard() const {
    return bytes.ss_family == AF_INET6
               ? IN6_IS_ADDR_UNSPECIFIED(&reinterpret_cast<const sockaddr_in6&>(bytes).sin6_addr)
               : reinterpret_cast<const sockaddr_in&>(bytes).sin_addr.s_addr == INADDR_ANY;
  }
};

BindAddress EveryAddress(int family, in_port_t port) {
  BindAddress address;  // all zero: the wildcard of either family
  address.bytes.ss_family = static_cast<sa_family_t>(family);
  address.size = family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  address.port() = port;
  return address;
}

std::string Explain(int error) {
  switch (error) {
    case EADDRINUSE:
      return "another process uses the port";
    case EADDRNOTAVAIL:
      return "the host is not an address of this machine";
    default:
      return std::strerror(error);
  }
}

// Resolves `address`, which is host:port.
absl::StatusOr<std::vector<BindAddress>> Resolve(const std::string& address) {
  const AddressParts parts = SplitHostPort(address);
  const std::string host(parts.host);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV | AI_PASSIVE;
  addrinfo* list = nullptr;
  const std::string port(parts.port.value_or(""));
  if (const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &list); error != 0) {
    return absl::UnavailableError(::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  std::vector<BindAddress> addresses;
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    BindAddress& copy = addresses.emplace_back();
    std::memcpy(&copy.bytes, entry->ai_addr, entry->ai_addrlen);
    copy.size = entry->ai_addrlen;
  }
  return addresses;
}

// Returns a socket that listens on `address`, or a negated errno. Stores the bound port in
// `address`.
int ListenOn(BindAddress& address) {
  const int fd = ::socket(address.bytes.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    return -errno;
  }
  const int on = 1;
  const int off = 0;
  const bool is_ipv6 = address.bytes.ss_family == AF_INET6;
  if (::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
      (!is_ipv6 || ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) == 0) &&
      ::bind(fd, address.get(), address.size) == 0 && ::listen(fd, SOMAXCONN) == 0 &&
      ::getsockname(fd, address.get(), &address.size) == 0) {
    return fd;
  }
  const int error = errno;
  ::close(fd);
  return -error;
}

struct KeptPorts {
  Mutex mutex;
  std::optional<std::map<std::string, ListeningSockets>> by_address GUARDED_BY(mutex);
};

KeptPorts& Kept() {
  static KeptPorts kept;
  return kept;
}

}  // namespace

PortKeeper::PortKeeper() {
  const MutexLock lock(Kept().mutex);
  Kept().by_address.emplace();
}

PortKeeper::~PortKeeper() {
  const MutexLock lock(Kept().mutex);
  Kept().by_address.reset();
}

absl::StatusOr<ListeningSockets> ListeningSockets::Open(std::string_view listener,
                                                        const std::string& address) {
  KeptPorts& kept = Kept();
  const MutexLock lock(kept.mutex);
  if (!kept.by_address.has_value() || address.ends_with(":0")) {
    return Bind(listener, address);
  }
  if (!kept.by_address->contains(address)) {
    KVORUM_ASSIGN_OR_RETURN(ListeningSockets bound, Bind(listener, address));
    kept.by_address->emplace(address, std::move(bound));
  }
  const ListeningSockets& original = kept.by_address->at(address);
  ListeningSockets copy;
  copy.port_ = original.port_;
  for (const int fd : original.fds_) {
    const int duplicate = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (duplicate < 0) {
      return absl::UnavailableError(
          fmt::format("{} {} cannot be listened on: {}", listener, address, Explain(errno)));
    }
    copy.fds_.push_back(duplicate);
  }
  return copy;
}

absl::StatusOr<ListeningSockets> ListeningSockets::Bind(std::string_view listener,
                                                        const std::string& address) {
  const auto failed = [&](const std::string& reason) {
    return absl::UnavailableError(
        fmt::format("{} {} cannot be listened on: {}", listener, address, reason));
  };
  absl::StatusOr<std::vector<BindAddress>> addresses = Resolve(address);
  if (!addresses.ok()) {
    return failed(std::string(addresses.status().message()));
  }
  ListeningSockets sockets;
  int first_error = 0;
  const auto listen = [&](BindAddress candidate) {
    if (candidate.port() == 0) {
      candidate.port() = htons(sockets.port_);
    }
    const int fd = ListenOn(candidate);
    if (fd < 0) {
      first_error = first_error == 0 ? -fd : first_error;
      return false;
    }
    sockets.fds_.push_back(fd);
    sockets.port_ = ntohs(candidate.port());
    return true;
  };
  for (BindAddress& candidate : *addresses) {
    if (!candidate.is_wildcard()) {
      listen(candidate);
    } else if (!listen(EveryAddress(AF_INET6, candidate.port()))) {
      listen(EveryAddress(AF_INET, candidate.port()));  // a machine without IPv6
    }
  }
  if (sockets.fds_.empty()) {
    return failed(Explain(first_error));
  }
  if (first_error != 0 && first_error != EAFNOSUPPORT && first_error != EADDRNOTAVAIL) {
    LogWarning("node", "{} {}: cannot listen on one of its addresses: {}", listener, address,
               Explain(first_error));
  }
  return sockets;
}

ListeningSockets::~ListeningSockets() {
  for (const int fd : fds_) {
    ::close(fd);
  }
}

ListeningSockets::ListeningSockets(ListeningSockets&& other) noexcept
    : fds_(std::exchange(other.fds_, {})), port_(other.port_) {}

ListeningSockets& ListeningSockets::operator=(ListeningSockets&& other) noexcept {
  std::swap(fds_, other.fds_);
  std::swap(port_, other.port_);
  return *this;
}

}  // namespace kvorum
