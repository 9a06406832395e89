#pragma once

#include <string>
#include <vector>

#include "tests/sim/runner.h"

namespace kvorum::sim {

// Scripted scenarios in which brokers die while the controllers' disks or processors are slow. They
// use the default timeouts, and check liveness condition L11 beside the usual invariants.

std::vector<std::string> OverloadScenarios();

// Runs the scenario for each seed and prints one line per run. Returns true if all runs passed.
// REQUIRES: `name` is one of OverloadScenarios().
bool RunOverload(const std::string& name, const RunnerOptions& options);

}  // namespace kvorum::sim
