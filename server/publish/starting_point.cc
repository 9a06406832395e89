#include "server/publish/starting_point.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/mutants.h"

namespace kvorum::publish {
namespace {

using Kind = StartingPoint::Kind;
using Place = CommittedTail::Place;

StartingPoint Anew(v1::Reset::Reason reason, std::string message) {
  return {Kind::kSnapshot, MakeReset(reason, std::move(message))};
}

StartingPoint FindInLog(const ResumeState& has, const CommittedState& state,
                        const CommittedTail* ring, int64_t max_lag) {
  if (has.filter_changed) {
    return Anew(
        v1::Reset::REASON_FILTER,
        "the filter or the subscriber's permissions have changed since the resume position");
  }
  if (ring != nullptr && ring->Locate(has.position) == Place::kFound) {
    return {Kind::kInRing, {}};
  }
  if (max_lag > 0 && state.LagOf(has.position) > max_lag) {
    return Anew(v1::Reset::REASON_COMPACTED,
                fmt::format("{} is more than {} committed offsets behind, so a snapshot is faster",
                            has.position, max_lag));
  }
  const Place place = state.tail().Locate(has.position);
  if (place == Place::kDiverged) {
    return Anew(v1::Reset::REASON_DIVERGED,
                fmt::format("{} is not a position in this log", has.position));
  }
  return {place == Place::kBelow || ring != nullptr ? Kind::kInLog : Kind::kInRing, {}};
}

}  // namespace

v1::Reset MakeReset(v1::Reset::Reason reason, std::string message) {
  v1::Reset reset;
  reset.set_reason(reason);
  reset.set_message(std::move(message));
  return reset;
}

StartingPoint FindStartingPoint(const ResumeState& has, const CommittedState& state,
                                const CommittedTail* ring, int64_t max_lag) {
  if (has.is_empty) {
    return {Kind::kSnapshot, {}};
  }
  if (has.position.offset > state.tail().end().offset) {
    KVORUM_MUTANT(R33, return {Kind::kInRing, {}});
    KVORUM_MUTANT(R31, return {Kind::kSnapshot, {}});
    return {Kind::kAhead, {}};
  }
  return FindInLog(has, state, ring, max_lag);
}

}  // namespace kvorum::publish
