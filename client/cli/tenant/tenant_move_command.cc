// The options of `tenant move-in`.

#include <memory>
#include <string>

#include "client/cli/tenant/access_options.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/tenant_move.h"

namespace kvorum::client::cli {

void AddTenantMoveCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantMoveArgs>();
  CLI::App& command = *AddVerb(
      *app.get_subcommand("tenant"), context, "move-in",
      "Replace a running etcd with a tenant, while its clients keep running", RunTenantMove, args);
  command.add_option("NAME", args->name, "Specify the tenant's name")->required();
  command
      .add_option("--from", args->source.endpoints,
                  "Reach etcd's members at these addresses, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("HOST:PORT")
      ->required();
  command
      .add_option("--stop-with", args->stop_command,
                  "Run this shell command, which must stop every member of etcd permanently and "
                  "move its addresses to the tenant's port")
      ->type_name("COMMAND")
      ->required();
  const auto add_file = [&command](const std::string& name, std::string& path,
                                   const std::string& help) {
    return command.add_option(name, path, help)->type_name("FILE");
  };
  CLI::Option* ca = add_file("--from-ca", args->source.ca_file,
                             "Use TLS for etcd, and trust the CAs in this file");
  CLI::Option* certificate = add_file("--from-cert", args->source.certificate_file,
                                      "Present this client certificate to etcd");
  CLI::Option* key =
      add_file("--from-key", args->source.key_file, "Read the key of --from-cert from this file");
  certificate->needs(ca)->needs(key);
  key->needs(certificate);
  CLI::Option* user = command.add_option("--from-user", args->source.user,
                                         "Log in to etcd as this user, who needs the role root");
  add_file("--from-password-file", args->source.password_file,
           "Read the password of --from-user from the first line of this file")
      ->needs(user);
  user->needs("--from-password-file");
  command.add_flag("--replace", args->replaces, "Delete the tenant's keys and leases first");
  command.add_flag("--lock-holders-stopped", args->lock_holders_stopped,
                   "Confirm that no client holds a lock that --replace deletes");
  command.add_flag("--yes", args->is_sure, "Confirm the move. A script must pass it");
  AddAllowAnonymousFlag(command, args->allows_anonymous);
  AddDryRunFlag(command, context);
}

}  // namespace kvorum::client::cli
