#include "server/observability/denial_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "client/common/text/utf8.h"
#include "server/base/crc32c.h"
#include "server/base/log.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr Duration kInterval = std::chrono::minutes(1);
constexpr Duration kCleanupInterval = std::chrono::seconds(1);
constexpr size_t kMaxPrincipals = 1'000;
constexpr size_t kMaxSubjectsPerPrincipal = 100;
constexpr size_t kMaxShownBytes = 256;

// Names are untrusted. They are escaped with {:?}, so that they cannot forge a field or a line.
std::string_view Shown(std::string_view name) { return CutText(name, kMaxShownBytes); }

}  // namespace

DenialLog::DenialLog(Metrics& metrics)
    : DenialLog(
          metrics, [] { return ReadClock().now; },
          [](const std::string& line) { LogLine(LogLevel::kWarning, "audit", line); }) {}

void DenialLog::OnRefused(const Denial& refusal) {
  metrics_.CountRefusal(refusal.method);
  const Caller& caller = refusal.caller;
  const int64_t times = CountOf(refusal, clock_());
  if (times == 0) {
    return;
  }
  write_(fmt::format("{} principal={:?} method={} operation={} resource={:?} address={:?}{}",
                     refusal.is_permitted ? "would refuse" : "refused", Shown(caller.principal),
                     refusal.method, refusal.operation, Shown(refusal.resource),
                     Shown(caller.address), times == 1 ? "" : fmt::format(" times={}", times)));
}

int64_t DenialLog::CountOf(const Denial& denial, TimePoint now) {
  const uint64_t method = Hash64(denial.method);
  uint64_t subject = Hash64(denial.resource, method);
  MutexLock lock(mutex_);
  if (by_principal_.size() >= kMaxPrincipals && !by_principal_.contains(denial.caller.principal)) {
    // Forgetting a principal can repeat one of its lines, but never hides one.
    by_principal_.erase(std::ranges::min_element(
        by_principal_, {}, [](const auto& item) { return item.second.last_denial; }));
  }
  PrincipalDenials& own = by_principal_[denial.caller.principal];
  own.last_denial = now;
  if (own.by_subject.size() >= kMaxSubjectsPerPrincipal && !own.by_subject.contains(subject)) {
    if (now >= own.next_cleanup) {
      own.next_cleanup = now + kCleanupInterval;
      // An entry for a whole method stays, so that its next line counts what was left out.
      std::erase_if(own.by_subject, [now, method](const auto& item) {
        return now - item.second.at >= kInterval && item.first != method;
      });
    }
    subject = own.by_subject.size() >= kMaxSubjectsPerPrincipal ? method : subject;
  }
  const auto [entry, is_new] = own.by_subject.try_emplace(subject, Told{now});
  Told& told = entry->second;
  ++told.times_since;
  if (!is_new && now - told.at < kInterval) {
    return 0;
  }
  told.at = now;
  return std::exchange(told.times_since, 0);
}

}  // namespace kvorum
