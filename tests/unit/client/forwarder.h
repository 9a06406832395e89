#pragma once

#include <atomic>
#include <chrono>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace kvorum::client::testing {

// Acts as a load balancer, NAT or HTTP proxy between a client and controllers, on a loopback port.
// Connections go to the targets in turn. It runs its own thread, and public methods are
// thread-safe.
class Forwarder {
 public:
  enum class Kind { kPlain, kHttpProxy };

  explicit Forwarder(std::vector<std::string> targets, Kind kind = Kind::kPlain);
  ~Forwarder();
  Forwarder(const Forwarder&) = delete;
  Forwarder& operator=(const Forwarder&) = delete;

  const std::string& endpoint() const { return endpoint_; }
  int connection_count() const { return connection_count_.load(); }
  // Silently drops all further traffic on the connections that are open now.
  void Forget() { forgotten_count_.store(connection_count_.load()); }
  // Delays each chunk of bytes by `time`.
  void Delay(std::chrono::milliseconds time) { delay_.store(time); }
  // Returns the target of the last CONNECT request in proxy mode.
  std::string asked_for() const;
  // Returns all bytes that clients have sent.
  std::string sent() const;

 private:
  struct Link {
    int number = 0;
    int client = -1;
    int server = -1;
  };

  void Run();
  void Accept();
  bool Greet(int client);
  bool Carry(const Link& link, int from, int to);

  const std::vector<std::string> targets_;
  const Kind kind_;
  int listener_ = -1;
  int wake_[2] = {-1, -1};
  std::string endpoint_;
  std::atomic<int> connection_count_{0};
  std::atomic<int> forgotten_count_{0};
  std::atomic<std::chrono::milliseconds> delay_{std::chrono::milliseconds(0)};
  std::vector<Link> links_;  // used only by the forwarding thread

  mutable std::mutex mutex_;  // guards all below
  std::string asked_for_;
  std::string sent_;

  std::thread thread_;
};

}  // namespace kvorum::client::testing
