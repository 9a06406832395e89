#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

namespace kvorum::client {

// A node's connection to `kvorumctl node witness`. The witness ends the node's lease when this
// connection closes, so it must stay open while a shard can be in use. No call blocks. Owned by
// NodeRuntime; thread-safe.
class WitnessLink {
 public:
  using OnWarning = std::function<void(const std::string&)>;

  // It does nothing if `path` is empty. `on_warning` may be null.
  WitnessLink(std::string path, OnWarning on_warning);
  ~WitnessLink() { Close(); }

  static bool IsValidPath(const std::string& path);

  // Tells the witness which lease to end, now and after each later connection.
  void Announce(const std::string& cluster_id, int32_t id, int64_t epoch,
                std::chrono::milliseconds lease);
  // Connects if there is no witness, at most once a second.
  void Maintain();
  // Closes the connection permanently. No callback may be running, and none may follow.
  void Close();

 private:
  // Returns an errno value, or 0.
  int Connect();
  void Flush();
  void Disconnect();

  const std::string path_;
  const OnWarning on_warning_;

  std::mutex mutex_;  // guards all below
  int fd_ = -1;
  std::string line_;
  std::string unsent_;
  std::chrono::steady_clock::time_point next_attempt_;
  bool has_warned_ = false;
  bool is_closed_ = false;
};

}  // namespace kvorum::client
