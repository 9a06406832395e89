#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace kvorum::client::cli {

// The line "ID EPOCH LEASE_MS" that a node writes to its witness.
struct WitnessedLease {
  int32_t id = 0;
  int64_t epoch = 0;
  std::chrono::milliseconds lease{};

  friend bool operator==(const WitnessedLease&, const WitnessedLease&) = default;
};

// Listens on a Unix socket, and finds the nodes whose connections have closed. It never writes to
// them. Owned by the command `node witness`; one thread.
class WitnessSocket {
 public:
  using OnWarning = std::function<void(const std::string&)>;

  explicit WitnessSocket(OnWarning on_warning) : on_warning_(std::move(on_warning)) {}
  // Closes the connections and removes the socket file.
  ~WitnessSocket();
  WitnessSocket(const WitnessSocket&) = delete;
  WitnessSocket& operator=(const WitnessSocket&) = delete;

  // Creates the socket file with the permissions `mode`, and replaces one that has no listener.
  // Returns an error message, or an empty string.
  std::string Listen(const std::string& path, mode_t mode);
  // Waits for one round of events. Returns the last lease of each connection that has closed.
  std::vector<WitnessedLease> Poll(std::chrono::milliseconds timeout);

 private:
  struct Peer {
    std::string partial_line;
    std::optional<WitnessedLease> lease;
    bool is_half_closed = false;
  };

  void Accept();
  // Returns false once the connection has ended. It then has a lease only if the peer closed it.
  bool Read(int fd, bool has_hung_up, Peer& peer);

  const OnWarning on_warning_;
  std::string path_;
  ino_t inode_ = 0;
  int listener_ = -1;
  bool is_accept_paused_ = false;
  std::map<int, Peer> peers_;  // by descriptor
};

}  // namespace kvorum::client::cli
