#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "client/node.h"

namespace kvorum::client {

// Tracks a node's grants, and runs `on_gained` and `on_lost` on its own thread. Times are those of
// TimeSinceBoot. Owned by NodeRuntime; thread-safe.
class Ownership {
 public:
  using Time = std::chrono::nanoseconds;
  // Called when the application has finished with a grant, or has failed to open it.
  using OnFinished = std::function<void(const Grant&, bool has_failed)>;

  Ownership(const NodeOptions& options, OnFinished on_finished);
  ~Ownership() { Close(); }

  // Revokes the matching grants and adds new ones. All of them are lost at `valid_until`.
  void Update(const std::function<bool(const Grant&)>& is_revoked,
              const std::vector<Grant>& granted, Time valid_until = Time::max());
  // Revokes everything, and waits for the callbacks.
  void Close();

  std::optional<Grant> Find(const std::string& topic, int32_t partition) const;
  // Returns the tokens of all grants that the application may still be using.
  std::vector<int64_t> HeldTokens() const;
  // Returns true if one callback has delayed a revocation for longer than `limit`.
  bool IsStuck(Time limit) const;

 private:
  struct Slot {
    Grant grant;
    bool is_started = false;  // `on_gained` was called
    bool is_open = false;     // it has succeeded
    std::optional<Time> revoked_at;
  };
  using SlotPtr = std::shared_ptr<Slot>;

  void Run();
  // These need the lock, and the last two release it during the callback.
  void RevokeIf(const std::function<bool(const Grant&)>& is_revoked);
  void RevokeIfExpired();
  void OpenNext(std::unique_lock<std::mutex>& lock);
  void CloseNext(std::unique_lock<std::mutex>& lock);

  const NodeOptions& options_;
  const OnFinished on_finished_;

  mutable std::mutex mutex_;  // guards all below
  std::condition_variable changed_;
  std::map<std::pair<std::string, int32_t>, SlotPtr> current_;
  std::deque<SlotPtr> opening_;
  std::deque<SlotPtr> closing_;
  Time valid_until_ = Time::max();
  Time task_start_{};
  bool is_closed_ = false;

  std::thread thread_;
};

}  // namespace kvorum::client
