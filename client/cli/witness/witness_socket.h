#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::client::cli {

// The line "ID EPOCH LEASE_MS" that a node writes to its witness. Before it, the node names its
// cluster with the line "0 FINGERPRINT 1". That has the same form because the witnesses up to
// release 0.5 refuse any other, and use only the last line.
struct WitnessedLease {
  int32_t id = 0;
  int64_t epoch = 0;
  std::chrono::milliseconds lease{};
  std::optional<int64_t> cluster = std::nullopt;  // the nodes up to release 0.5 name none

  friend bool operator==(const WitnessedLease&, const WitnessedLease&) = default;
};

// Returns the number by which a node names its cluster.
int64_t FingerprintOfCluster(std::string_view cluster_id);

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
  // Returns the last lease of each open connection.
  std::vector<WitnessedLease> Connected() const;

 private:
  struct Peer {
    std::string partial_line;
    std::optional<int64_t> cluster;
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
