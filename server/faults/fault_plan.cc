#include "server/faults/fault_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "server/base/errors.h"

namespace kvorum::faults {
namespace {

std::string WhatHappens(const Step& step) {
  const int64_t ms = step.length.count();
  switch (step.kind) {
    case Kind::kLeaderMoves:
      return fmt::format("node {} takes over", step.leader);
    case Kind::kLeaderDown:
      return fmt::format("node {} is unreachable for {} ms, then node {} leads", step.node, ms,
                         step.leader);
    case Kind::kSlowNode:
      return fmt::format("node {} answers {} ms late for {} ms", step.node, step.delay.count(), ms);
    case Kind::kNodeBehind:
      return fmt::format("node {} gets no commits for {} ms", step.node, ms);
    case Kind::kLostAnswers:
      return fmt::format("every other answer is lost for {} ms", ms);
    case Kind::kCutCommit:
      return "streams break inside a commit";
    case Kind::kCutSnapshot:
      return "streams break, and the next ones inside a snapshot";
    case Kind::kReset:
      return "streams break, and the next ones begin with Reset";
    case Kind::kNewGeneration:
      return "streams break, and resuming is GENERATION_MISMATCH";
    case Kind::kGoAway:
      return "streams end with GoAway, and the next ones before their Hello";
    case Kind::kSilence:
      return "streams stay open and deliver nothing";
    case Kind::kUnregister:
      return "brokers are unregistered";
    case Kind::kCutOff:
      return "the calls of brokers fail until their sessions have expired";
  }
  return "";
}

}  // namespace

absl::StatusOr<std::set<Kind>> KindsWithout(const std::vector<std::string>& names) {
  std::set<Kind> kinds;
  for (size_t i = 0; i < kKindNames.size(); ++i) {
    kinds.insert(static_cast<Kind>(i));
  }
  for (const std::string& name : names) {
    const auto found = std::find(kKindNames.begin(), kKindNames.end(), name);
    if (found == kKindNames.end()) {
      return InvalidRequest(fmt::format("\"{}\" is no kind of trouble; there are {}", name,
                                        fmt::join(kKindNames, ", ")));
    }
    kinds.erase(static_cast<Kind>(found - kKindNames.begin()));
  }
  if (kinds.empty()) {
    return InvalidRequest("no kind of trouble is left; leave one in, or run without --trouble");
  }
  return kinds;
}

std::string ToText(const Step& step) {
  return fmt::format("step {} {}: {}", step.number, kKindNames[static_cast<size_t>(step.kind)],
                     WhatHappens(step));
}

FaultPlan::FaultPlan(uint64_t seed, int32_t node_count, std::set<Kind> kinds)
    : random_(seed), node_count_(node_count), kinds_(std::move(kinds)) {}

Step FaultPlan::Next() {
  if (rest_of_round_.empty()) {
    rest_of_round_.assign(kinds_.begin(), kinds_.end());
  }
  // The longest fault comes last in each round, so that other mistakes are reported sooner.
  const bool has_cut_off = std::erase(rest_of_round_, Kind::kCutOff) > 0;
  if (rest_of_round_.empty()) {
    return {.number = ++step_count_, .kind = Kind::kCutOff, .leader = leader_};
  }
  std::swap(rest_of_round_[random_.Below(rest_of_round_.size())], rest_of_round_.back());
  Step step{.number = ++step_count_,
            .kind = rest_of_round_.back(),
            .node = static_cast<int32_t>(random_.Between(1, node_count_)),
            .length = std::chrono::milliseconds(random_.Between(600, 1800)),
            .delay = std::chrono::milliseconds(random_.Between(100, 400))};
  rest_of_round_.pop_back();
  if (has_cut_off) {
    rest_of_round_.push_back(Kind::kCutOff);
  }
  const auto follower =
      static_cast<int32_t>((leader_ + random_.Between(0, node_count_ - 2)) % node_count_ + 1);
  if (step.kind == Kind::kLeaderMoves || step.kind == Kind::kLeaderDown) {
    step.node = std::exchange(leader_, follower);
  } else if (step.kind == Kind::kNodeBehind) {
    step.node = follower;
  }
  step.leader = leader_;
  return step;
}

}  // namespace kvorum::faults
