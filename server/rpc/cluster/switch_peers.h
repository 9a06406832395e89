#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/move.pb.h"
#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/net/host_lookup.h"
#include "server/raft/voter_set.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// Returns the status of the controller at `address`, whose host has the addresses `found`.
absl::StatusOr<v1::MoveStatus> AskForMoveStatus(const raft::PeerAddress& address,
                                                const SocketAddresses& found, Security& security);

// Returns the contents of a file that the controller at `address` offers. It blocks.
absl::StatusOr<std::string> DownloadMoveFile(const raft::PeerAddress& address,
                                             const v1::MoveFile& file, Security& security);

// Polls other controllers for their part in a move, each on a thread of its own, so that an
// unreachable one delays no other. Owned by the command that starts the controller. Thread-safe.
class SwitchPeers {
 public:
  static constexpr size_t kMaxAddresses = 64;

  enum class Pace : uint8_t { kPaused, kSlow, kFast };

  struct Answer {
    raft::PeerAddress address;
    absl::StatusOr<v1::MoveStatus> status;
  };

  explicit SwitchPeers(std::shared_ptr<Security> security) : security_(std::move(security)) {}
  ~SwitchPeers();
  SwitchPeers(const SwitchPeers&) = delete;
  SwitchPeers& operator=(const SwitchPeers&) = delete;

  // Starts to poll `address`, unless it is polled already or there are kMaxAddresses.
  void Watch(const raft::PeerAddress& address) EXCLUDES_LOCK(mutex_);
  // Sets how often the peers are asked. A pause discards all answers.
  void SetPace(Pace pace) EXCLUDES_LOCK(mutex_);
  // Returns the latest answer from each address that has been asked.
  std::vector<Answer> Answers() const EXCLUDES_LOCK(mutex_);
  // Returns true if every address has answered or failed.
  bool HasAskedAll() const EXCLUDES_LOCK(mutex_);

 private:
  using Key = std::pair<std::string, uint16_t>;

  void Poll(const raft::PeerAddress& address) EXCLUDES_LOCK(mutex_);
  // Waits for `delay`, or longer if the pace says so. Returns false if the thread must end.
  bool Wait(Duration delay) EXCLUDES_LOCK(mutex_);

  const std::shared_ptr<Security> security_;
  mutable Mutex mutex_;
  CondVar wake_;
  bool is_stopping_ GUARDED_BY(mutex_) = false;
  Pace pace_ GUARDED_BY(mutex_) = Pace::kFast;
  std::map<Key, std::thread> threads_ GUARDED_BY(mutex_);
  std::map<Key, std::vector<Answer>> answers_ GUARDED_BY(mutex_);
};

}  // namespace kvorum::rpc
