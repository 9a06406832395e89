#include "client/common/health/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace kvorum::health {

void AddProblem(Kind kind, Severity severity, std::string text, std::string fix,
                v1::HealthReport& report) {
  v1::HealthReport::Problem& problem = *report.add_problems();
  problem.set_kind(std::string(kKindNames[static_cast<size_t>(kind)]));
  problem.set_area(kind < Kind::kAwaitsResume ? kQuorumArea : kDataPlaneArea);
  problem.set_severity(severity == Severity::kCritical ? "critical" : "warning");
  problem.set_text(std::move(text));
  problem.set_fix(std::move(fix));
  std::stable_partition(report.mutable_problems()->pointer_begin(),
                        report.mutable_problems()->pointer_end(),
                        [](const auto* other) { return other->severity() == "critical"; });
}

void SetState(std::string state, std::string summary, v1::HealthReport::Area& area) {
  area.set_state(std::move(state));
  area.set_summary(std::move(summary));
}

std::string ListText(const std::vector<int32_t>& ids) {
  constexpr size_t kMaxListed = 10;
  std::string text;
  for (size_t i = 0; i < std::min(ids.size(), kMaxListed); ++i) {
    text += fmt::format("{}{}", i == 0 ? "" : i + 1 == ids.size() ? " and " : ", ", ids[i]);
  }
  return ids.size() > kMaxListed ? fmt::format("{} and {} more", text, ids.size() - kMaxListed)
                                 : text;
}

std::string DurationText(int64_t ms) {
  constexpr int64_t kSecondMs = 1'000;
  constexpr int64_t kMinuteMs = 60 * kSecondMs;
  return ms < 2 * kMinuteMs ? fmt::format("{:.1f} s", static_cast<double>(ms) / kSecondMs)
                            : fmt::format("{} min", ms / kMinuteMs);
}

std::string ShareText(int64_t part, int64_t total, std::string_view noun) {
  return fmt::format("{} of {} {}{} {}", part, total, noun, total == 1 ? "" : "s",
                     part == 1 || total == 1 ? "is" : "are");
}

}  // namespace kvorum::health
