#pragma once

#include "client/cli/import/import_plan.h"

namespace kvorum::client::cli {

// Runs `args.follow` and writes each change that it prints and `dump` lacks, until
// the key `args.until` is written or a signal arrives. Prints the revision that was reached.
ExitCode FollowEtcd(const CommandContext& context, const ImportArgs& args, const ForeignDump& dump,
                    EntryWriter& writer);

}  // namespace kvorum::client::cli
