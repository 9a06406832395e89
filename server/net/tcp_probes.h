#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/base/port_state.h"
#include "server/base/time.h"
#include "server/net/connect_probe.h"
#include "server/net/host_lookup.h"

namespace kvorum {

// Returns the time since the machine at the other end of `fd` last sent a packet, and sends a TCP
// keepalive if that is a second or more. Returns nullopt if even a working machine could be silent.
std::optional<Duration> ProbeTcpSilence(int fd);

// Resolves a host, and opens and closes a connection to it. Thread-safe.
class PortDialer {
 public:
  // Calls `done` once, on any thread and possibly inside the call, unless Stop is called first.
  // Returns false if the result is kUnknown because no thread was available for the DNS lookup.
  bool TryPort(const std::string& host, uint16_t port, const std::function<void(PortState)>& done);
  void Stop();

 private:
  ConnectProbe connections_;
  HostLookup lookup_;  // last, because its callbacks use the other member
};

}  // namespace kvorum
