#pragma once

#include <cstdint>
#include <optional>
#include <ostream>
#include <string>

#include "kvorum/v1/balance.pb.h"

namespace kvorum::client::cli {

// Returns for example "1.5 GB". Units are decimal, like the default rate.
std::string DecimalBytesText(int64_t bytes);

// Parses "100MB/s" or "64MiB". Unlike sizes elsewhere, rates also have decimal units.
std::optional<int64_t> ParseRate(std::string text);

// Returns the remaining moves, bytes and time.
std::string RemainingText(const v1::BalanceStatus& status);

// Prints the settings, goals, problems, brokers and moves. `is_plan` adds the planned moves.
void PrintBalanceStatus(const v1::BalanceStatus& status, bool is_plan, std::ostream& out);

}  // namespace kvorum::client::cli
