#include "server/faults/scorecard.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace kvorum::faults {
namespace {

struct PointRow {
  const char* name;
  const char* demand;
  std::vector<Kind> occasions = {};  // if not empty, the check needs one of these faults
  bool is_optional = false;
};

// The points of a restart are optional until the launcher has restarted the broker.
std::array<PointRow, kPointCount> PointRows(bool was_restarted) {
  const std::vector<Kind> failovers = {Kind::kLeaderMoves, Kind::kLeaderDown};
  const std::vector<Kind> cuts = {Kind::kCutCommit, Kind::kCutSnapshot, Kind::kReset,
                                  Kind::kNewGeneration};
  return {{
      {"registers", "gets a broker epoch"},
      {"features", "declares the levels of metadata.version that it can read"},
      {"same-incarnation", "repeats a registration whose answer was lost", {Kind::kLostAnswers}},
      {"registers-once", "keeps its registration when the leader changes", failovers},
      {"registers-again", "registers again when it was unregistered", {Kind::kUnregister}},
      {"serves", "catches up and is unfenced"},
      {"heartbeats", "sends a heartbeat within every session timeout"},
      {"finds-leader", "sends its heartbeats to a new leader", failovers},
      {"holds-session", "calls HoldSession without a deadline, and again when it ends", {}, true},
      {"resubscribes", "subscribes again, with its broker_id, when its stream breaks", cuts},
      {"resumes", "resumes from a position that it was given", cuts},
      {"whole-commits", "does not count a commit before its last part", cuts},
      {"whole-snapshots", "does not count a snapshot before its end", {Kind::kCutSnapshot}},
      {"reset", "takes the snapshot that follows a Reset", {Kind::kReset}},
      {"new-generation", "drops its position at GENERATION_MISMATCH", {Kind::kNewGeneration}},
      {"go-away", "subscribes again after GoAway", {Kind::kGoAway}},
      {"silence", "replaces a stream that has fallen silent", {Kind::kSilence}},
      {"acknowledges", "reports what it was given as applied"},
      {"true-offsets", "reports only the ends of commits and snapshots that it was given"},
      {"copy", "has the right number of entries (entries=N in subscriber_id)", {}, true},
      {"returns", "is unfenced again after it was cut off", {Kind::kCutOff}},
      {"isr", "returns active replicas to the ISR of the partitions that it leads", {}, true},
      {"member-epochs", "adds a replica to the ISR with its broker epoch", {}, true},
      {"log-ends", "reports the ends of its logs when it is asked to", {}, true},
      {"clean-restart", "sends previous_broker_epoch after a graceful stop", {}, !was_restarted},
      {"crash-restart", "does not send the epoch of a killed process", {}, !was_restarted},
      {"unknown-record", "rejects a record of an unknown type, or exits", {}, !was_restarted},
      {"repeats-rejection", "sends its rejection to a new leader", {}, true},
      {"leaves", "sends want_shutdown until it hears should_shutdown"},
  }};
}

}  // namespace

std::string SecondsText(Duration duration) {
  return fmt::format("{:.1f} s", std::chrono::duration<double>(duration).count());
}

bool Scorecard::IsOpen(Point point) {
  return of(point).failure.empty() && (!limit_.has_value() || limit_->contains(point));
}

void Scorecard::Pass(Point point) {
  if (IsOpen(point)) {
    ++of(point).pass_count;
  }
}

void Scorecard::Fail(Point point, const std::string& what) {
  if (IsOpen(point)) {
    of(point).failure = step_ == 0 ? what : fmt::format("step {}: {}", step_, what);
    Excuse(point);
  }
}

void Scorecard::Await(Point point, std::string lack, Duration extra) {
  if (IsOpen(point) && !awaits(point)) {
    of(point).awaited = Awaited{std::move(lack), patience_ + extra};
  }
}

void Scorecard::Meet(Point point) {
  if (awaits(point)) {
    Excuse(point);
    Pass(point);
  }
}

bool Scorecard::awaits_reaction() const {
  const auto count = std::count_if(scores_.begin(), scores_.end(),
                                   [](const Score& score) { return score.awaited.has_value(); });
  return count > (awaits(Point::kAcknowledges) ? 1 : 0);
}

void Scorecard::Advance(Duration elapsed) {
  for (Score& score : scores_) {
    if (score.awaited.has_value()) {
      score.awaited->waited += elapsed;
    }
  }
}

void Scorecard::Postpone() {
  for (Score& score : scores_) {
    if (score.awaited.has_value()) {
      score.awaited->waited = Duration::zero();
    }
  }
}

void Scorecard::FailOverdue() {
  for (size_t i = 0; i < kPointCount; ++i) {
    const std::optional<Awaited>& awaited = scores_[i].awaited;
    if (awaited.has_value() && awaited->waited > awaited->limit) {
      Fail(static_cast<Point>(i),
           fmt::format("{} (waited {})", awaited->lack, SecondsText(awaited->limit)));
    }
  }
}

void Scorecard::Close() {
  is_closed_ = true;
  LimitTo(IsOpen(Point::kLeaves) ? std::set{Point::kLeaves} : std::set<Point>());
}

void Scorecard::LimitTo(std::set<Point> points) {
  limit_ = std::move(points);
  for (Score& score : scores_) {
    score.awaited.reset();
  }
}

void Scorecard::Reopen() {
  Close();
  limit_.reset();
  is_closed_ = false;
  was_reopened_ = true;
  step_ = 0;
}

void Scorecard::Report(const std::set<Kind>& kinds, dev::v1::CheckBrokerResponse& response) const {
  using Checked = dev::v1::CheckedPoint;
  auto score = scores_.begin();
  for (const PointRow& row : PointRows(was_reopened_)) {
    const bool has_occasion =
        row.occasions.empty() || std::any_of(row.occasions.begin(), row.occasions.end(),
                                             [&kinds](Kind kind) { return kinds.contains(kind); });
    Checked& point = *response.add_points();
    point.set_name(row.name);
    point.set_is_optional(row.is_optional || !has_occasion);
    point.set_pass_count(score->pass_count);
    point.set_detail(score->failure.empty() ? row.demand : score->failure);
    point.set_verdict(!score->failure.empty() ? Checked::VERDICT_FAILED
                      : score->pass_count > 0 ? Checked::VERDICT_PASSED
                                              : Checked::VERDICT_NOT_EXERCISED);
    ++score;
  }
}

}  // namespace kvorum::faults
