#pragma once

#include "tests/sim/simulation.h"

namespace kvorum::sim {

// Runs a sharded service under the faults of controllers, nodes and operators, and checks
// invariants 53 to 55 and L12.
RunResult RunService(SimOptions options);

// Prints the transcripts of `count` nodes, from runs whose seeds start at `first_seed`.
void PrintClaimTranscripts(uint64_t first_seed, uint64_t count);

}  // namespace kvorum::sim
