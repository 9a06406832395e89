#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

inline constexpr int kMaxProposedPartitions = 10'000;  // the limit of one request

struct ProposalArgs {
  std::string topic;             // empty for all topics
  std::vector<int32_t> without;  // brokers to empty
  int max_partitions = 1'000;
};

// Prints the moves that would balance the cluster, and why. Changes nothing.
ExitCode ProposeMoves(const CommandContext& context, const ProposalArgs& args);

}  // namespace kvorum::client::cli
