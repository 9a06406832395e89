#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/metadata/access/authorization.h"
#include "server/observability/metrics.h"

namespace kvorum {

// Tells operators who was refused what: a line at most once a minute for the same principal, method
// and resource, then with how often it was. Owned by the composition root; any thread. Nobody fills
// the log, nor the memory, by asking for much.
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
  using Subject = std::tuple<std::string, std::string, std::string>;
  struct Told {
    TimePoint at;
    int64_t times_since = 0;
  };

  // How often it happened if that is to be told now, else 0.
  int64_t CountOf(Subject subject, TimePoint now) EXCLUDES_LOCK(mutex_);

  Metrics& metrics_;
  const Clock clock_;
  const Writer write_;
  Mutex mutex_;
  std::map<Subject, Told> told_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
