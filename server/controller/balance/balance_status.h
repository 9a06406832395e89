#pragma once

#include <string>

#include "server/controller/balance/balance_view.h"

namespace kvorum::controller {

// The texts and tables of BalanceStatus.

inline constexpr int kMaxStatusLines = 100;

// Adds `line` unless there are already kMaxStatusLines.
void AddStatusLine(google::protobuf::RepeatedPtrField<std::string>& lines, std::string line);

// Returns the purpose of a move, as the history shows it.
std::string ReasonOf(balance::Goal goal, const BrokerList& replicas, const BrokerList& target);

void DescribeGoals(const BalanceInput& input, v1::BalanceStatus& status);
// Names the brokers whose sizes are unknown, and their effect on healing.
void DescribeReports(const BalanceInput& input, v1::BalanceStatus& status);
// Adds a note for each rate of the operator that overrides the rate of balancing.
void DescribeForeignRates(const BalanceInput& input, v1::BalanceStatus& status);
// Adds a problem for each awaited broker, and for each reason that keeps partitions from moving.
void DescribeObstacles(const BalanceInput& input, const BalanceView& view,
                       const balance::MovePlan& plan, v1::BalanceStatus& status);
void DescribeBrokers(const BalanceInput& input, const BalanceView& view,
                     const balance::MovePlan& plan, v1::BalanceStatus& status);

// Returns the outcome of an operation whose result is the one that `plan` aims for.
v1::BalanceOutcome OutcomeOf(const BalanceView& view, const balance::MovePlan& plan,
                             const BalanceMemory& memory);

}  // namespace kvorum::controller
