#pragma once

#include <cstdint>
#include <string>

#include "client/cli/cli.h"
#include "client/cli/tenant/tenant_source.h"

namespace kvorum::client::cli {

struct TenantImportArgs {
  enum class Use {
    kCommand,
    // These two are steps of a move, which asks the operator and prints the result itself.
    kTrial,  // prints the notes, and changes nothing
    kMove,   // needs a frozen tenant
  };

  std::string name;
  std::string path = {};
  std::string prefix = {};
  std::string source_tenant = {};  // in a backup; empty for `name`
  Use use = Use::kCommand;
  bool replaces = false;
  bool with_users = false;
  bool is_sure = false;
  bool allows_anonymous = false;
  bool lock_holders_stopped = false;
};

struct TenantImportResult {
  ExitCode code = ExitCode::kOk;
  int64_t revision = 0;  // the tenant's new one
  int64_t bytes = 0;     // as they count towards the tenant's limit
};

// Imports `source` into a tenant, and prints any error.
TenantImportResult ImportTenantSource(const CommandContext& context, const TenantImportArgs& args,
                                      TenantSource& source);

}  // namespace kvorum::client::cli
