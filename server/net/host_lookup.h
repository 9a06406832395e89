#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/base/mutex.h"
#include "server/base/time.h"

namespace kvorum::rpc {

// Where a connection can be made to: one numeric address and a port.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
};
using SocketAddresses = std::vector<SocketAddress>;  // of one host, in the order to try them

// In whatever order: name servers shuffle them.
bool AreSame(const SocketAddresses& left, const SocketAddresses& right);

// For a host that is an address already; nullopt: a name. Never asks anybody.
std::optional<SocketAddress> ParseNumeric(const std::string& host, uint16_t port);

// Asks the system for the addresses of `host`; empty: none are known. Blocks, for many seconds
// while no name server answers.
SocketAddresses ResolveHost(const std::string& host, uint16_t port);

// Looks up hosts, each on a thread of its own that nobody waits for: one silent name server must
// not hold up a loop, gRPC's threads, the other look-ups or the end of the process. Any thread.
class HostLookup {
 public:
  using Resolver = std::function<SocketAddresses(const std::string& host, uint16_t port)>;
  using Done = std::function<void(SocketAddresses)>;

  // `resolver` may still run after this is gone.
  explicit HostLookup(Resolver resolver = &ResolveHost);
  ~HostLookup();
  HostLookup(const HostLookup&) = delete;
  HostLookup& operator=(const HostLookup&) = delete;

  // `done` is called once, on the look-up's thread, unless Stop comes before. False: the system has
  // no thread left, and `done` is dropped.
  bool Start(std::string host, uint16_t port, Done done);

  // Waits for a `done` that is running; later answers are dropped. Idempotent.
  void Stop();

 private:
  struct State;
  const std::shared_ptr<State> state_;  // with the threads, which may outlive this
};

// As ResolveHost, for `limit` at most. For threads that may wait.
SocketAddresses ResolveWithin(const std::string& host, uint16_t port, Duration limit);

}  // namespace kvorum::rpc
