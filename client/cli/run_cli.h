#pragma once

// The entry point of the CLI. Unlike cli.h, this header does not include CLI11, which is slow to
// compile.

#include <ostream>
#include <string>
#include <vector>

#include "client/cli/output.h"

namespace kvorum::client::cli {

class BackupInspector;

// Runs one kvorumctl command. `args` excludes the program's name.
// REQUIRES: `backups` is set if the command reads or saves a backup, or has --command-config.
ExitCode RunCli(const std::vector<std::string>& args, std::ostream& out, std::ostream& err,
                const BackupInspector* backups = nullptr);

}  // namespace kvorum::client::cli
