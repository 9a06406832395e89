#pragma once

#include <sys/socket.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/base/mutex.h"
#include "server/base/time.h"

namespace kvorum {

// A numeric address and a port.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  bool operator==(const SocketAddress& other) const;
};
using SocketAddresses = std::vector<SocketAddress>;  // of one host, in the order to try them

// A client tries a host's next address if the previous one has not answered for this long, and uses
// the first that answers (RFC 8305, gRFC A61).
inline constexpr Duration kNextAddressDelay = std::chrono::milliseconds(250);

// Reorders `addresses` so that IPv6 and IPv4 alternate, because a network that drops one family
// must delay a connection only once (RFC 8305, section 4).
SocketAddresses AlternateFamilies(SocketAddresses addresses);

// Compares the lists ignoring order, because name servers shuffle their answers.
bool AreSame(const SocketAddresses& left, const SocketAddresses& right);

// Parses a numeric host without a DNS query. Returns nullopt if `host` is a name.
std::optional<SocketAddress> ParseNumeric(const std::string& host, uint16_t port);

// Returns the addresses of `host`, or an empty list if none is found. It can block for many seconds
// if no name server responds.
SocketAddresses ResolveHost(const std::string& host, uint16_t port);

// Resolves each host on its own detached thread, so that an unresponsive name server cannot delay
// an event loop, gRPC's threads, other lookups or process exit. Thread-safe.
class HostLookup {
 public:
  using Resolver = std::function<SocketAddresses(const std::string& host, uint16_t port)>;
  using Done = std::function<void(SocketAddresses)>;

  // `resolver` can still be running after this object is destroyed.
  explicit HostLookup(Resolver resolver = &ResolveHost);
  ~HostLookup();
  HostLookup(const HostLookup&) = delete;
  HostLookup& operator=(const HostLookup&) = delete;

  // Calls `done` once on the lookup's thread, unless Stop is called first. Returns false and drops
  // `done` if no thread can be started.
  bool Start(std::string host, uint16_t port, Done done);

  // Waits for a `done` that is running; later answers are dropped. Idempotent.
  void Stop();

 private:
  struct State;
  const std::shared_ptr<State> state_;  // shared with the threads, which can outlive this object
};

// Like ResolveHost, but blocks for at most `limit`.
SocketAddresses ResolveWithin(const std::string& host, uint16_t port, Duration limit);

}  // namespace kvorum
