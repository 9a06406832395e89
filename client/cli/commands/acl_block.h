#pragma once

#include <set>
#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Removes the block record that remains after `acl delete` has deleted all DENY ACLs of
// `principal`.
ExitCode FinishUndoOfBlock(const CommandContext& context, const std::string& principal,
                           bool validate_only);

// Prints a warning for each of `principals` that is blocked.
void WarnOfRemainingBlocks(const CommandContext& context, const std::set<std::string>& principals);

}  // namespace kvorum::client::cli
