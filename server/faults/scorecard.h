#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "kvorum/dev/v1/trouble.pb.h"
#include "server/base/time.h"
#include "server/faults/fault_plan.h"

namespace kvorum::trouble {

// What a broker is checked for, in the order of the table in scorecard.cc.
enum class Point {
  kRegisters,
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
  kLeaves,
};
inline constexpr size_t kPointCount = static_cast<size_t>(Point::kLeaves) + 1;

// The verdicts on one broker process, and the reactions that are awaited from it. Owned by
// BrokerCheck; under the lock of the Stage.
class Scorecard {
 public:
  explicit Scorecard(Duration patience) : patience_(patience) {}

  void Pass(Point point);
  // The first failure of a point stands.
  void Fail(Point point, const std::string& what);

  // The point fails with `lack` unless Meet comes within the patience and `extra`. Nothing changes
  // if it is awaited already or has failed.
  void Await(Point point, std::string lack, Duration extra = Duration::zero());
  // Passes the point if it is awaited.
  void Meet(Point point);
  // Awaits it no more, without a verdict.
  void Excuse(Point point) { of(point).awaited.reset(); }
  bool awaits(Point point) const { return scores_[static_cast<size_t>(point)].awaited.has_value(); }
  // Whether anything is awaited but the next acknowledgement, which nearly always is.
  bool awaits_reaction() const;

  void Advance(Duration elapsed);
  // All that is awaited gets its whole time again.
  void Postpone();
  void FailOverdue();
  // The broker is on its way out: from now on only kLeaves is judged.
  void Close();

  bool is_closed() const { return is_closed_; }
  Duration patience() const { return patience_; }
  void set_step(int64_t number) { step_ = number; }

  // `kinds`: those that are switched on.
  void Report(const std::set<Kind>& kinds, dev::v1::CheckBrokerResponse& response) const;

 private:
  struct Awaited {
    std::string lack;
    Duration limit;
    Duration waited{};
  };
  struct Score {
    int64_t pass_count = 0;
    std::string failure;  // empty: none
    std::optional<Awaited> awaited;
  };

  Score& of(Point point) { return scores_[static_cast<size_t>(point)]; }
  bool RequiresAuthorization(Point point);

  const Duration patience_;
  std::array<Score, kPointCount> scores_;
  int64_t step_ = 0;
  bool is_closed_ = false;
};

// "9.0 s"
std::string SecondsText(Duration duration);

}  // namespace kvorum::trouble
