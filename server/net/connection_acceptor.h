#pragma once

#include <sys/types.h>

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "server/base/budget.h"
#include "server/net/listening_sockets.h"

namespace kvorum {

// Limits the resources that one listener can use.
struct ConnectionLimits {
  size_t connections = 0;  // the limit of a Budget whose owners are the client addresses
  // Reserved for the rest of the process; scaled down if the process limit is below
  // kFewDescriptors.
  int kept_descriptors = 0;
  // The part of kept_descriptors that addresses with few connections may use.
  int lent_descriptors = 0;
  BudgetRegistry* budgets = nullptr;  // optional
};

// Returns the numeric address of the other end of `fd`, such as "10.0.0.1", or "?" if unknown.
std::string PeerAddressOf(int fd);

// Returns the port of this end of `fd`, or 0 if unknown.
uint16_t LocalPortOf(int fd);

// Accepts the connections of one listener and passes them to a handler. It replaces the listener of
// gRPC 1.51, which stops accepting permanently once the process has run out of descriptors.
// Connections over the limits are closed at once, so that the client tries another node. Owned by a
// server; runs one thread.
class ConnectionAcceptor {
 public:
  static constexpr int kFewDescriptors = 512;
  // The delay before retrying an accept that failed for lack of descriptors or memory, and the
  // minimum time between scans for closed connections.
  static constexpr auto kPause = std::chrono::milliseconds(100);
  // How long to wait for the first byte, if it selects the handler.
  static constexpr auto kFirstByteLimit = std::chrono::seconds(5);
  static constexpr auto kKafkaFirstByteLimit =
      std::chrono::seconds(60);  // Kafka's clients may idle

  // Takes ownership of the descriptor. Called on the acceptor's thread.
  using Handler = std::function<void(int fd)>;

  // Handlers selected by a connection's first bytes, which are not consumed. If only `plaintext` is
  // set, every connection goes there immediately.
  struct Sorted {
    Handler tls;
    Handler plaintext;
    Handler kafka = nullptr;  // if set, it receives every connection that does not speak HTTP/2
    // If set, it receives the connections that announce a controller. See Greeting::is_peer.
    std::function<void(int fd, bool is_tls)> peer = nullptr;
    std::function<bool(int fd)> admits = nullptr;  // if it returns false, the connection is closed
  };

  // `name` identifies the listener in the log.
  ConnectionAcceptor(std::string name, ListeningSockets sockets, ConnectionLimits limits,
                     Handler handler);
  ConnectionAcceptor(std::string name, ListeningSockets sockets, ConnectionLimits limits,
                     Sorted handlers);
  // Stops accepting. No handler is called afterwards.
  ~ConnectionAcceptor();
  ConnectionAcceptor(const ConnectionAcceptor&) = delete;
  ConnectionAcceptor& operator=(const ConnectionAcceptor&) = delete;

  int port() const { return sockets_.port(); }

  // Start and stop accepting on sockets that the caller owns. Any thread. A handler can still get a
  // connection of removed sockets.
  void Add(const ListeningSockets& sockets) const;
  void Remove(const ListeningSockets& sockets) const;

 private:
  using SteadyTime = std::chrono::steady_clock::time_point;

  // Identifies a socket by its inode, because the handler closes it without notice and the
  // descriptor number is then reused.
  struct Connection {
    ino_t inode = 0;
    Budget::Lease lease;
  };

  void Run();
  void Watch(int fd, uint32_t flags = 0) const;
  int WaitMs() const;
  void AcceptOne(int listener);
  // Passes `fd` to the matching handler if enough bytes have arrived.
  void Sort(int fd, bool has_hung_up);
  void CloseSilent();
  // Charges `fd` to its address and returns true, or returns false if it must be rejected.
  bool Admit(int fd);
  void ForgetClosed();
  void TurnAway(int fd);
  // Logs why connections are rejected, at most once a minute.
  void Report(std::string_view what);

  const std::string name_;
  const ListeningSockets sockets_;
  const ConnectionLimits limits_;
  const Sorted handlers_;
  const bool is_sorting_;
  const int stop_event_;
  const int poll_;  // an epoll instance, because thousands of connections can be idle

  // Used only by the acceptor's thread.
  Budget budget_;
  std::map<int, Connection> open_;    // by descriptor; may include closed connections
  std::map<int, SteadyTime> silent_;  // deadlines of connections that have sent nothing yet
  std::deque<std::pair<int, SteadyTime>> by_age_;  // silent_ by age, with stale entries
  SteadyTime next_look_;                           // time of the next scan for closed connections
  SteadyTime next_report_;
  size_t turned_away_ = 0;  // since the last report

  std::thread thread_;
};

}  // namespace kvorum
