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
#include <vector>

#include "server/net/listening_sockets.h"

namespace kvorum::rpc {

// What a listener may take of the process.
struct ConnectionLimits {
  size_t connections = 0;    // open at a time
  int kept_descriptors = 0;  // left to others; where the process has fewer than kFewDescriptors, in
                             // proportion
};

// Accepts the connections of one listener and hands them over. In gRPC's place, whose own listener
// (1.51) never accepts again once the process was out of descriptors. Who comes when the limits are
// reached is turned away at once, so that a client tries elsewhere. Owned by a server; one thread.
class ConnectionAcceptor {
 public:
  static constexpr int kFewDescriptors = 512;
  // Before accepting is tried again when the system had no descriptor or no memory for it, and
  // before closed connections are looked for again.
  static constexpr auto kPause = std::chrono::milliseconds(100);
  // For the first byte, where it decides.
  static constexpr auto kFirstByteLimit = std::chrono::seconds(5);

  // Owns the descriptor from then on. Called by the acceptor's thread.
  using Handler = std::function<void(int fd)>;

  // Where connections go by their first byte, which stays to be read. Without `tls` all are
  // `plaintext`, at once.
  struct Sorted {
    Handler tls;
    Handler plaintext;
  };

  // `name` is the listener's, for the log.
  ConnectionAcceptor(std::string name, ListeningSockets sockets, ConnectionLimits limits,
                     Handler handler);
  ConnectionAcceptor(std::string name, ListeningSockets sockets, ConnectionLimits limits,
                     Sorted handlers);
  // Nothing is accepted nor handed over any more.
  ~ConnectionAcceptor();
  ConnectionAcceptor(const ConnectionAcceptor&) = delete;
  ConnectionAcceptor& operator=(const ConnectionAcceptor&) = delete;

  int port() const { return sockets_.port(); }

 private:
  using SteadyTime = std::chrono::steady_clock::time_point;

  // The socket behind a descriptor: who owns it closes it without telling us, and its number is
  // given to the next.
  struct Connection {
    int fd = -1;
    ino_t inode = 0;
  };

  void Run();
  void Watch(int fd) const;
  int WaitMs() const;
  void AcceptOne(int listener);
  // Hands `fd` over, if it is known where to.
  void Sort(int fd);
  void CloseSilent();
  bool HasRoomFor(int fd);
  void ForgetClosed();
  void TurnAway(int fd);
  // Logs what keeps connections out, once a minute at most.
  void Report(std::string_view what);

  const std::string name_;
  const ListeningSockets sockets_;
  const ConnectionLimits limits_;
  const Sorted handlers_;
  const bool is_sorting_;
  const int stop_event_;
  const int poll_;  // an epoll: thousands may be silent

  // Of the thread.
  std::vector<Connection> open_;
  std::map<int, SteadyTime> silent_;  // those whose first byte is awaited, and until when
  std::deque<std::pair<int, SteadyTime>> by_age_;  // the same, and some that have spoken
  SteadyTime next_look_;                           // for closed connections
  SteadyTime next_report_;
  size_t turned_away_ = 0;  // since the last report

  std::thread thread_;
};

}  // namespace kvorum::rpc
