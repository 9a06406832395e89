#pragma once

#include <cstdint>

#include "server/base/ids.h"

namespace kvorum::shards {

// Why the planned owner of an exclusive partition changes.
enum class MoveCause : uint8_t {
  kAssignment,  // it had no node
  kCrash,
  kStop,
  kDrain,
  kDecline,
  kUnfit,  // its node is fenced, blocked, late or on probation
  kLevelling,
  kProbe,  // its new node serves nothing yet
  kTrial,
  kOperator,
};
inline constexpr size_t kMoveCauseCount = static_cast<size_t>(MoveCause::kOperator) + 1;

// A change of one partition's planned owner. Either node can be kNoOwner.
struct OwnerMove {
  int32_t index = 0;
  BrokerId from;
  BrokerId to;
  MoveCause cause = MoveCause::kAssignment;
};

}  // namespace kvorum::shards
