#pragma once

#include <fmt/format.h>

#include <string>

#include "kvorum/v1/common.pb.h"

namespace kvorum {

// Describes a step of a write's timeline, such as "synced by voter 2".
inline std::string StepText(const v1::WriteStep& step) {
  switch (step.kind()) {
    case v1::WriteStep::KIND_RECEIVED:
      return "received";
    case v1::WriteStep::KIND_APPENDED:
      return "appended";
    case v1::WriteStep::KIND_SYNCED:
      return fmt::format("synced by voter {}", step.node_id());
    case v1::WriteStep::KIND_COMMITTED:
      return "committed";
    case v1::WriteStep::KIND_CONFIRMED:
      return fmt::format("confirmed by broker {}", step.node_id());
    case v1::WriteStep::KIND_ANSWERED:
      return "answered";
    default:
      return fmt::format("step {}", static_cast<int>(step.kind()));
  }
}

// Returns the time of a step, such as "1.25 ms".
inline std::string StepTime(const v1::WriteStep& step) {
  return fmt::format("{:.2f} ms", static_cast<double>(step.elapsed_us()) / 1000);
}

}  // namespace kvorum
