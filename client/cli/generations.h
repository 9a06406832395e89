#pragma once

#include <string>
#include <vector>

#include "client/cli/commands/quorum_report.h"

namespace kvorum::client::cli {

// The result of comparing the controllers' histories, which can also differ within a generation.
// Epochs do not show which is the right one, so commands leave that choice to the operator.
struct Generations {
  enum Kind {
    kOne,
    kReplaced,  // the others have no leader, and a restore or a recovery began the working one
    kRivals,
  };
  Kind kind = kOne;
  std::string problem{};  // describes each generation; empty for kOne
  std::string fix{};
  uint64_t successor = 0;  // the working generation; only for kReplaced
};

Generations CompareGenerations(const std::vector<ControllerReply>& replies);

}  // namespace kvorum::client::cli
