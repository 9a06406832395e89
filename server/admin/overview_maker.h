#pragma once

#include <functional>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.pb.h"
#include "server/base/mutex.h"
#include "server/base/time.h"

namespace kvorum {

// Builds an overview on request if the cached one is stale, one at a time on its own thread. The
// cost is therefore independent of the number of viewers, and zero without any. Thread-safe.
class OverviewMaker {
 public:
  static constexpr Duration kFreshFor = std::chrono::milliseconds(900);

  using Make = std::function<v1::GetOverviewResponse()>;
  using Done = std::function<void(const absl::StatusOr<v1::GetOverviewResponse>&)>;

  explicit OverviewMaker(Make make);
  ~OverviewMaker() { Stop(); }
  OverviewMaker(const OverviewMaker&) = delete;
  OverviewMaker& operator=(const OverviewMaker&) = delete;

  // Calls `done` once, either inline or on the maker's thread. It receives Unavailable after Stop.
  void Ask(Done done) EXCLUDES_LOCK(mutex_);
  // Like Ask, but blocks and returns the result.
  absl::StatusOr<v1::GetOverviewResponse> Get();

  // Waits for the overview in progress and stops the thread. Idempotent.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  void Run() EXCLUDES_LOCK(mutex_);
  bool IsFresh() const REQUIRES_LOCK(mutex_);
  // Returns the cached overview with its current age.
  v1::GetOverviewResponse Last() const REQUIRES_LOCK(mutex_);

  const Make make_;
  Mutex mutex_;
  CondVar asked_;
  std::vector<Done> waiting_ GUARDED_BY(mutex_);
  v1::GetOverviewResponse last_ GUARDED_BY(mutex_);
  TimePoint made_at_ GUARDED_BY(mutex_) = kNever;
  bool is_stopped_ GUARDED_BY(mutex_) = false;
  std::thread thread_;  // last, because it uses the other members
};

}  // namespace kvorum
