#pragma once

#include "client/cli/import/import_plan.h"

namespace kvorum::client::cli {

// Runs `args.follow` from the revision after `dump` and writes each change that it prints, until
// `args.until` is put or a signal comes. Prints how far it came.
ExitCode FollowEtcd(const CommandContext& context, const ImportArgs& args, const ForeignDump& dump,
                    EntryWriter& writer);

}  // namespace kvorum::client::cli
