#pragma once

#include <string>

#include "client/cli/cli.h"
#include "client/cli/tenant/etcd_source.h"

namespace kvorum::client::cli {

struct TenantMoveArgs {
  std::string name;
  EtcdSourceOptions source;
  std::string stop_command;
  bool replaces = false;
  bool is_sure = false;
  bool allows_anonymous = false;
  bool lock_holders_stopped = false;
};

// Runs all steps of a move, and prints any error with its way out.
ExitCode RunTenantMove(const CommandContext& context, const TenantMoveArgs& args);

}  // namespace kvorum::client::cli
