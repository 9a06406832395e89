#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/random.h"

namespace kvorum::faults {

// The kinds of fault, which docs/development/fault-injection.md describes.
enum class Kind {
  kLeaderMoves,
  kLeaderDown,
  kSlowNode,
  kNodeBehind,
  kLostAnswers,
  kCutCommit,
  kCutSnapshot,
  kReset,
  kNewGeneration,
  kGoAway,
  kSilence,
  kUnregister,
  kCutOff,
};
inline constexpr std::array<std::string_view, 13> kKindNames = {
    "leader-moves", "leader-down",  "slow-node", "node-behind",    "lost-answers",
    "cut-commit",   "cut-snapshot", "reset",     "new-generation", "go-away",
    "silence",      "unregister",   "cut-off"};

// Returns all kinds except `names`. Fails with INVALID_REQUEST if a name is unknown or no kind
// remains.
absl::StatusOr<std::set<Kind>> KindsWithout(const std::vector<std::string>& names);

struct Step {
  int64_t number = 0;  // from 1
  Kind kind{};
  int32_t leader = 0;  // the leader after the step
  int32_t node = 0;    // who is down, slow or behind
  std::chrono::milliseconds length{};
  std::chrono::milliseconds delay{};  // of each answer of a slow node
};

// Describes a step, such as "step 3 slow-node: node 2 answers 180 ms late for 900 ms".
std::string ToText(const Step& step);

// Generates the endless sequence of steps for a seed, in rounds that contain every kind once. Nodes
// are numbered from 1, and node 1 is the first leader. Not thread-safe.
class FaultPlan {
 public:
  // REQUIRES: node_count >= 2.
  FaultPlan(uint64_t seed, int32_t node_count, std::set<Kind> kinds);

  // REQUIRES: at least one kind is enabled.
  Step Next();
  int32_t leader() const { return leader_; }  // after the last step

 private:
  Random random_;
  int32_t node_count_;
  std::set<Kind> kinds_;
  std::vector<Kind> rest_of_round_;
  int32_t leader_ = 1;
  int64_t step_count_ = 0;
};

}  // namespace kvorum::faults
