#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/commands/access/authorization.h"
#include "server/observability/metrics.h"

namespace kvorum {

// Logs authorization denials. For each principal, method and resource it writes at most one line a
// minute, with a count. Each principal has its own quota of resources, beyond which it gets one
// line for each method. A caller therefore cannot fill the log or the memory, or hide the denials
// of others. Owned by the composition root; thread-safe.
class DenialLog : public DenialObserver {
 public:
  using Clock = std::function<TimePoint()>;
  using Writer = std::function<void(const std::string& line)>;

  // Writes to the log, as component "audit".
  explicit DenialLog(Metrics& metrics);
  DenialLog(Metrics& metrics, Clock clock, Writer write)
      : metrics_(metrics), clock_(std::move(clock)), write_(std::move(write)) {}

  void OnRefused(const Denial& refusal) override EXCLUDES_LOCK(mutex_);

 private:
  struct Told {
    TimePoint at;
    int64_t times_since = 0;
  };
  struct PrincipalDenials {
    std::map<uint64_t, Told>
        by_subject;  // by a hash, because names are unvalidated and can be long
    TimePoint last_denial;
    TimePoint next_cleanup;
  };

  // Returns the number of denials to log now, or 0 if no line is due.
  int64_t CountOf(const Denial& denial, TimePoint now) EXCLUDES_LOCK(mutex_);

  Metrics& metrics_;
  const Clock clock_;
  const Writer write_;
  Mutex mutex_;
  std::map<std::string, PrincipalDenials> by_principal_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
