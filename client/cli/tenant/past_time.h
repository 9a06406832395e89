#pragma once

#include <cstdint>
#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Adds an option that takes an age such as 10m, or a time such as 2027-01-06T10:00:00Z. It stores
// Unix milliseconds in `time_ms`, which must outlive the command.
CLI::Option* AddPastTimeOption(CLI::App& command, const std::string& flag, int64_t& time_ms,
                               const std::string& help);

}  // namespace kvorum::client::cli
