#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum {

// The sockets of one listener: one for each address that its host stands for, all on one port.
// Non-blocking, closed when destroyed. Owned by whoever accepts.
class ListeningSockets {
 public:
  // `address` is host:port, IPv6 in brackets. 0.0.0.0 and [::] are both every address of this
  // machine, IPv6 ones too; port 0 is any. Unavailable, naming `listener` (the setting), the
  // address and the reason, if there is none to listen on; one of several that fails is logged.
  static absl::StatusOr<ListeningSockets> Open(std::string_view listener,
                                               const std::string& address);
  ~ListeningSockets();
  ListeningSockets(ListeningSockets&& other) noexcept;
  ListeningSockets& operator=(ListeningSockets&& other) noexcept;

  const std::vector<int>& fds() const { return fds_; }
  uint16_t port() const { return port_; }

 private:
  ListeningSockets() = default;

  std::vector<int> fds_;
  uint16_t port_ = 0;
};

}  // namespace kvorum
