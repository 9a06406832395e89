#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "kvorum/dev/v1/trouble.pb.h"
#include "server/base/time.h"
#include "server/faults/fault_plan.h"

namespace kvorum::faults {

// The checks of a broker, in the order of the table in scorecard.cc.
enum class Point {
  kRegisters,
  kFeatures,
  kSameIncarnation,
  kRegistersOnce,
  kRegistersAgain,
  kServes,
  kHeartbeats,
  kFindsLeader,
  kHoldsSession,
  kResubscribes,
  kResumes,
  kWholeCommits,
  kWholeSnapshots,
  kReset,
  kNewGeneration,
  kGoAway,
  kSilence,
  kAcknowledges,
  kTrueOffsets,
  kCopy,
  kReturns,
  kIsr,
  kMemberEpochs,
  kLogEnds,
  kCleanRestart,
  kCrashRestart,
  kUnknownRecord,
  kRepeatsRejection,
  kLeaves,
};
inline constexpr size_t kPointCount = static_cast<size_t>(Point::kLeaves) + 1;

// Holds the verdicts on one broker process and the reactions expected from it. Owned by BrokerCheck
// and guarded by FaultState::mutex.
class Scorecard {
 public:
  explicit Scorecard(Duration patience) : patience_(patience) {}

  void Pass(Point point);
  // Fails a point. Only its first failure is kept.
  void Fail(Point point, const std::string& what);

  // Fails the point with the message `lack` unless Meet is called within the reaction timeout plus
  // `extra`. Does nothing if the point is already awaited or has failed.
  void Await(Point point, std::string lack, Duration extra = Duration::zero());
  // Passes the point if it is awaited.
  void Meet(Point point);
  // Stops awaiting the point, without a verdict.
  void Excuse(Point point) { of(point).awaited.reset(); }
  bool awaits(Point point) const { return scores_[static_cast<size_t>(point)].awaited.has_value(); }
  // Returns true if any reaction is awaited other than an acknowledgement, which nearly always is.
  bool awaits_reaction() const;

  void Advance(Duration elapsed);
  // Restarts the timeouts of all awaited points.
  void Postpone();
  void FailOverdue();
  // Limits further checks to kLeaves, because the broker is shutting down.
  void Close();
  // Limits further checks to `points`, and stops awaiting all others.
  void LimitTo(std::set<Point> points);
  // Resumes all checks for the broker's next process.
  void Reopen();

  bool is_closed() const { return is_closed_; }
  Duration patience() const { return patience_; }
  void set_step(int64_t number) { step_ = number; }

  // Adds the verdicts to `response`. `kinds` are the enabled faults.
  void Report(const std::set<Kind>& kinds, dev::v1::CheckBrokerResponse& response) const;

 private:
  struct Awaited {
    std::string lack;
    Duration limit;
    Duration waited{};
  };
  struct Score {
    int64_t pass_count = 0;
    std::string failure;  // empty unless the point has failed
    std::optional<Awaited> awaited;
  };

  Score& of(Point point) { return scores_[static_cast<size_t>(point)]; }
  // Returns true if the point can still get a verdict.
  bool IsOpen(Point point);

  Duration patience_;
  std::array<Score, kPointCount> scores_;
  int64_t step_ = 0;
  bool is_closed_ = false;
  bool was_reopened_ = false;
  std::optional<std::set<Point>> limit_;  // absent: all points are checked
};

// Formats a duration, such as "9.0 s".
std::string SecondsText(Duration duration);

}  // namespace kvorum::faults
