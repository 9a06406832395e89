#pragma once

#include <functional>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.pb.h"
#include "server/base/mutex.h"
#include "server/base/time.h"

namespace kvorum {

// Makes an overview when somebody asks and the last one is old, one at a time on a thread of its
// own: however many look, it costs as much as for one, and nothing while nobody does. Any thread.
class OverviewMaker {
 public:
  static constexpr Duration kFreshFor = std::chrono::milliseconds(900);

  using Make = std::function<v1::GetOverviewResponse()>;
  using Done = std::function<void(const absl::StatusOr<v1::GetOverviewResponse>&)>;

  explicit OverviewMaker(Make make);
  ~OverviewMaker() { Stop(); }
  OverviewMaker(const OverviewMaker&) = delete;
  OverviewMaker& operator=(const OverviewMaker&) = delete;

  // `done` comes once, in the call or on the maker's thread. Unavailable: stopped.
  void Ask(Done done) EXCLUDES_LOCK(mutex_);
  // The same, for who can wait.
  absl::StatusOr<v1::GetOverviewResponse> Get();

  // Waits for the one that is being made. Idempotent.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  void Run() EXCLUDES_LOCK(mutex_);
  bool IsFresh() const REQUIRES_LOCK(mutex_);
  // The last one, as old as it is now.
  v1::GetOverviewResponse Last() const REQUIRES_LOCK(mutex_);

  const Make make_;
  Mutex mutex_;
  CondVar asked_;
  std::vector<Done> waiting_ GUARDED_BY(mutex_);
  v1::GetOverviewResponse last_ GUARDED_BY(mutex_);
  TimePoint made_at_ GUARDED_BY(mutex_) = kNever;
  bool is_stopped_ GUARDED_BY(mutex_) = false;
  std::thread thread_;  // last: it uses the rest
};

}  // namespace kvorum
