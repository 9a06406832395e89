#include "server/observability/denial_log.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "client/common/text/utf8.h"
#include "server/base/log.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr Duration kInterval = std::chrono::minutes(1);
constexpr size_t kMaxSubjects = 1'000;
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
  const int64_t times =
      CountOf({caller.principal, std::string(refusal.method), refusal.resource}, clock_());
  if (times == 0) {
    return;
  }
  write_(fmt::format("{} principal={:?} method={} operation={} resource={:?} address={:?}{}",
                     refusal.is_permitted ? "would refuse" : "refused", Shown(caller.principal),
                     refusal.method, refusal.operation, Shown(refusal.resource),
                     Shown(caller.address), times == 1 ? "" : fmt::format(" times={}", times)));
}

int64_t DenialLog::CountOf(Subject subject, TimePoint now) {
  MutexLock lock(mutex_);
  if (told_.size() >= kMaxSubjects && !told_.contains(subject)) {
    std::erase_if(told_, [now](const auto& item) { return now - item.second.at >= kInterval; });
    if (told_.size() >= kMaxSubjects) {
      subject = {};  // all further subjects share one entry
    }
  }
  const auto [entry, is_new] = told_.try_emplace(std::move(subject), Told{now});
  Told& told = entry->second;
  ++told.times_since;
  if (!is_new && now - told.at < kInterval) {
    return 0;
  }
  told.at = now;
  return std::exchange(told.times_since, 0);
}

}  // namespace kvorum
