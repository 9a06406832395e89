#pragma once

#include <string>

#include "client/cli/cli.h"
#include "client/common/text/value_parser.h"
#include "kvorum/v1/tenant.pb.h"

// The options of `kvorumctl tenant` that choose a port and change a binding.
namespace kvorum::client::cli {

// The options write into these, so they must live as long as the command.
struct TenantBindingArgs {
  v1::TenantBindingChange change;  // without its password
  std::string password_file;
};
struct TenantPortArgs {
  v1::TenantPort port;  // without its CA, unless that is removed
  std::string client_ca_file;
};

// These two return the option --principal.
CLI::Option* AddTenantPrincipalOption(CLI::App& command, TenantBindingArgs& args);
CLI::Option* AddTenantBindingOptions(CLI::App& command, TenantBindingArgs& args, bool is_new);
void AddTenantPortOptions(CLI::App& command, TenantPortArgs& args, bool is_new);
void AddAllowAnonymousFlag(CLI::App& command, bool& allows_anonymous);

// Returns the change that the options describe. The password itself is never sent. `present` is the
// principal's binding with its salt, or null.
Reading<v1::TenantBindingChange> ReadTenantBindingChange(const CommandContext& context,
                                                         const TenantBindingArgs& args,
                                                         const v1::TenantInfo::Binding* present);
Reading<v1::TenantPort> ReadTenantPort(const TenantPortArgs& args);

}  // namespace kvorum::client::cli
