#include "client/cli/tenant/tenant_freeze.h"

#include <memory>

#include "client/cli/tenant/calls.h"

namespace kvorum::client::cli {
namespace {

struct TenantFreezeArgs {
  std::string name;
  bool is_sure = false;
};

ExitCode RunTenantFreeze(const CommandContext& context, const TenantFreezeArgs& args) {
  const auto answer = SetTenantFrozen(context, args.name, {.frozen = true});
  return FinishWrite(
      context, answer,
      Format("{} tenant {} at revision {}", context.dry_run ? "would freeze" : "froze", args.name,
             answer.ok() ? answer->tenant().revision() : 0));
}

ExitCode RunTenantThaw(const CommandContext& context, const TenantFreezeArgs& args) {
  const Result<v1::TenantInfo> tenant = FindTenant(context, args.name);
  if (!tenant.ok()) {
    return context.Fail(tenant.error());
  }
  if (!tenant->is_frozen()) {
    return context.LeaveUnchanged(Format("tenant {} is not frozen", args.name));
  }
  if (tenant->is_unused_import() && tenant->state() == v1::TENANT_STATE_SERVING &&
      !context.dry_run &&
      !context.Confirm(
          Format("tenant {} holds an import that no client has used. Thaw it only if its "
                 "source has taken no write since, and serves no client any more",
                 args.name),
          args.is_sure, /*script_needs_yes=*/true)) {
    return ExitCode::kFailed;
  }
  const auto answer = SetTenantFrozen(context, args.name, {.frozen = false});
  if (answer.ok() && answer->tenant().is_held()) {
    context.err << "note: the tenant still waits after a restore. See `kvorumctl status`\n";
  }
  return FinishWrite(context, answer,
                     Format("{} tenant {}", context.dry_run ? "would thaw" : "thawed", args.name));
}

}  // namespace

Result<v1::AlterTenantResponse> SetTenantFrozen(const CommandContext& context,
                                                const std::string& name,
                                                const FreezeChange& change) {
  v1::AlterTenantRequest request = WithTenantOptions(context, v1::AlterTenantRequest());
  request.set_name(name);
  request.set_frozen(change.frozen);
  request.set_expected_revision(change.expected_revision);
  request.mutable_options()->set_validate_only(context.dry_run || change.is_trial);
  Result<v1::AlterTenantResponse> answer = context.client->AlterTenant(request);
  if (answer.ok() && answer->tenant().is_frozen() != change.frozen) {
    return LocalError(grpc::StatusCode::FAILED_PRECONDITION,
                      "the leader is too old to freeze a tenant. Upgrade all controllers");
  }
  return answer;
}

void AddTenantFreezeCommands(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantFreezeArgs>();
  CLI::App& tenant = *app.get_subcommand("tenant");
  CLI::App& freeze = *AddVerb(tenant, context, "freeze",
                              "Stop serving a tenant, and keep its keys and leases as they are",
                              RunTenantFreeze, args);
  CLI::App& thaw = *AddVerb(tenant, context, "thaw",
                            "Serve a frozen tenant again, and give every lease its full time",
                            RunTenantThaw, args);
  for (CLI::App* command : {&freeze, &thaw}) {
    command->add_option("NAME", args->name, "Specify the tenant's name")->required();
    AddDryRunFlag(*command, context);
  }
  thaw.add_flag("--yes", args->is_sure,
                "Confirm that the source of an unused import has stopped. A script must pass it");
}

}  // namespace kvorum::client::cli
