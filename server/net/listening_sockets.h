#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum {

// The non-blocking sockets of one listener: one for each address of its host, all on the same port.
// The destructor closes them.
class ListeningSockets {
 public:
  // Listens on `address`, which is host:port with IPv6 in brackets. Both 0.0.0.0 and [::] mean all
  // IPv4 and IPv6 addresses, and port 0 picks a free port. If no address can be bound, returns
  // Unavailable with `listener` (the setting's name), the address and the reason. If only some
  // fail, logs them.
  static absl::StatusOr<ListeningSockets> Open(std::string_view listener,
                                               const std::string& address);
  // The same for a port that a PortKeeper must not keep open.
  static absl::StatusOr<ListeningSockets> Bind(std::string_view listener,
                                               const std::string& address);
  ListeningSockets() = default;  // has no sockets
  ~ListeningSockets();
  ListeningSockets(ListeningSockets&& other) noexcept;
  ListeningSockets& operator=(ListeningSockets&& other) noexcept;

  const std::vector<int>& fds() const { return fds_; }
  uint16_t port() const { return port_; }

 private:
  std::vector<int> fds_;
  uint16_t port_ = 0;
};

// While it exists, every port that the process listens on stays open, and the next Open of its
// address gets it back. Connections wait in the kernel's queue between two listeners. A process has
// at most one at a time.
class PortKeeper {
 public:
  PortKeeper();
  ~PortKeeper();
  PortKeeper(const PortKeeper&) = delete;
  PortKeeper& operator=(const PortKeeper&) = delete;
};

}  // namespace kvorum
