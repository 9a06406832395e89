// The options of `tenant import`, and the loading of its file.

#include <memory>
#include <string>

#include "client/cli/tenant/access_options.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/tenant_import.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

ExitCode RunTenantImport(const CommandContext& context, const TenantImportArgs& args) {
  TenantSource source;
  if (const std::string problem = source.Load(
          context, args.path, args.source_tenant.empty() ? args.name : args.source_tenant);
      !problem.empty()) {
    return context.Refuse(problem);
  }
  if (!source.is_backup() && !args.source_tenant.empty()) {
    return context.Refuse("--from-tenant needs a backup, and the file is an etcd snapshot");
  }
  if (!args.prefix.empty()) {
    source.KeepPrefix(args.prefix);
    if (source.snapshot().keys.empty()) {
      return context.Refuse("no key has the prefix " + ValueText(args.prefix));
    }
  }
  return ImportTenantSource(context, args, source).code;
}

}  // namespace

void AddTenantImportCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantImportArgs>();
  CLI::App& command =
      *AddVerb(*app.get_subcommand("tenant"), context, "import",
               "Load the keys and leases of an etcd snapshot or a backup into a tenant",
               RunTenantImport, args);
  command.add_option("NAME", args->name, "Specify the tenant's name")->required();
  command
      .add_option("FILE", args->path,
                  "Read this etcd snapshot, backup, or member/snap/db of a stopped member. It can "
                  "be in gzip, or - for standard input")
      ->required();
  command.add_flag("--replace", args->replaces, "Delete the tenant's keys and leases first");
  command.add_flag("--with-users", args->with_users,
                   "Replace the tenant's users and roles with those of the file. With a backup, "
                   "this also creates a deleted tenant again");
  command
      .add_option("--prefix", args->prefix,
                  "Import only the keys with this prefix, and their leases")
      ->excludes("--replace")
      ->excludes("--with-users");
  command.add_option("--from-tenant", args->source_tenant,
                     "Take this tenant of a backup instead of NAME");
  command.add_flag("--yes", args->is_sure,
                   "Confirm the loss of keys, of a history or of passwords. A script must pass it");
  command.add_flag("--lock-holders-stopped", args->lock_holders_stopped,
                   "Confirm that no client holds a lock of the tenant, so that it serves at once");
  AddAllowAnonymousFlag(command, args->allows_anonymous);
  AddDryRunFlag(command, context);
}

}  // namespace kvorum::client::cli
