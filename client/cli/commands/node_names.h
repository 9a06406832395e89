#pragma once

#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// A CLI11 validator for an argument that is a broker's id or a node's name.
std::string ValidateBrokerArgument(const std::string& text);

// Sets `id` to `text` if that is a number, and otherwise to the only node with that name. If there
// is none, it prints the error and returns its exit code.
ExitCode ResolveBroker(const CommandContext& context, const std::string& text, int32_t& id);

// Waits until the broker has no claims, or until the command's timeout. Returns its last state,
// which is empty if it is no longer registered.
Result<v1::BrokerInfo> AwaitNoClaims(const CommandContext& context, int32_t id);

}  // namespace kvorum::client::cli
