#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>

#include "client/cli/tenant/access_options.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/text.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

struct TenantArgs {
  std::string name;
  TenantBindingArgs binding;
  TenantPortArgs port;
  v1::TenantLimits limits;
  bool may_be_done = false;  // --if-not-exists or --if-exists
  bool is_sure = false;
  bool allows_anonymous = false;

  const std::string& principal() const { return binding.change.principal(); }
};

const v1::TenantInfo::Binding* FindTenantBinding(const v1::TenantInfo& tenant,
                                                 const std::string& principal) {
  for (const v1::TenantInfo::Binding& binding : tenant.bindings()) {
    if (binding.principal() == principal) {
      return &binding;
    }
  }
  return nullptr;
}

// DUPLICATE_RESOURCE has Kafka's status code, which would not give the exit code of a conflict.
template <typename Response>
ExitCode FinishTenantWrite(const CommandContext& context, const Result<Response>& answer,
                           const std::string& done) {
  const ExitCode code = FinishWrite(context, answer, done);
  return !answer.ok() && answer.error().reason == v1::DUPLICATE_RESOURCE ? ExitCode::kConflict
                                                                         : code;
}

// Prints the result of a creation or a change of limits, with the resources that they require.
template <typename Response>
ExitCode FinishWithTenantCost(const CommandContext& context, const Result<Response>& answer,
                              const std::string& done) {
  const ExitCode code = FinishTenantWrite(context, answer, done);
  if (answer.ok() && !context.json()) {
    context.out << TenantCostText(answer->tenant()) << "\n";
    if (const auto quorum = context.client->DescribeQuorumOfLeader(); quorum.ok()) {
      context.err << OvercommitText(quorum->data_plane().room());
    }
  }
  return code;
}

// Returns true if the leader has ignored the port's certificate or its URLs.
template <typename Response>
bool IsPortIdentityIgnored(const v1::TenantPort& wanted, const Result<Response>& answer) {
  return answer.ok() && (wanted.has_server_certificate() || wanted.has_advertised_urls()) &&
         !answer->tenant().port().has_server_certificate();
}

ExitCode RunTenantCreate(const CommandContext& context, const TenantArgs& args) {
  v1::CreateTenantRequest request;
  request.set_name(args.name);
  request.set_allow_anonymous(args.allows_anonymous);
  *request.mutable_limits() = args.limits;
  const Reading<v1::TenantPort> port = ReadTenantPort(args.port);
  const auto change = ReadTenantBindingChange(context, args.binding, nullptr);
  if (!port.value || !change.value) {
    return context.Refuse(port.why + change.why);
  }
  *request.mutable_port() = *port.value;
  if (!args.principal().empty()) {
    *request.add_changes() = *change.value;
  }
  const auto answer = context.client->CreateTenant(WithTenantOptions(context, request));
  // The reason is the same if the principal or the port belongs to another tenant.
  if (args.may_be_done && !answer.ok() && answer.error().reason == v1::DUPLICATE_RESOURCE &&
      FindTenant(context, args.name).ok()) {
    return context.LeaveUnchanged(fmt::format("tenant {} exists", args.name));
  }
  if (IsPortIdentityIgnored(request.port(), answer)) {
    return context.Refuse(kOldControllersText, ExitCode::kFailed);
  }
  if (answer.ok() && args.principal().empty()) {
    context.err << Format(
        "note: no client can use the tenant until you run `kvorumctl tenant bind {} --principal "
        "User:NAME`, or import users\n",
        args.name);
  }
  return FinishWithTenantCost(
      context, answer,
      Format("{} tenant {}", context.dry_run ? "would create" : "created", args.name));
}

ExitCode ConfirmOpenTenant(const CommandContext& context, const v1::AlterTenantRequest& request) {
  const auto answer = context.client->AlterTenant(WithTenantOptions(context, request));
  if (answer.ok() && !answer->tenant().is_open_confirmed()) {
    return context.Refuse(
        fmt::format("nothing was confirmed. Either `kvorumctl status` does not report tenant {} as "
                    "open, or you must first run `kvorumctl feature upgrade metadata.version=13`",
                    request.name()),
        ExitCode::kConflict);
  }
  return FinishTenantWrite(context, answer,
                           Format("{} the anonymous access to tenant {}",
                                  context.dry_run ? "would confirm" : "confirmed", request.name()));
}

ExitCode RunTenantAlter(const CommandContext& context, const TenantArgs& args) {
  const Reading<v1::TenantPort> port = ReadTenantPort(args.port);
  if (!port.value) {
    return context.Refuse(port.why);
  }
  const bool sets_port = port.value->ByteSizeLong() > 0;
  const bool sets_limits = args.limits.ByteSizeLong() > 0;
  if (!sets_limits && !sets_port && !args.allows_anonymous) {
    return context.Refuse(
        "give --max-bytes, --max-history-bytes, --max-leases, --keep-history or --port");
  }
  v1::AlterTenantRequest request;
  request.set_name(args.name);
  request.set_allow_anonymous(args.allows_anonymous);
  *request.mutable_limits() = args.limits;
  *request.mutable_port() = *port.value;
  if (!sets_limits && !sets_port) {
    return ConfirmOpenTenant(context, request);
  }
  const auto answer = context.client->AlterTenant(WithTenantOptions(context, request));
  if (IsPortIdentityIgnored(request.port(), answer)) {
    return context.Refuse(kOldControllersText, ExitCode::kFailed);
  }
  const std::string done = Format("{} the {} of tenant {}", context.dry_run ? "would set" : "set",
                                  !sets_port    ? "limits"
                                  : sets_limits ? "limits and the port"
                                                : "port",
                                  args.name);
  return sets_limits ? FinishWithTenantCost(context, answer, done)
                     : FinishTenantWrite(context, answer, done);
}

ExitCode RunTenantBind(const CommandContext& context, const TenantArgs& args) {
  const Result<v1::TenantInfo> before = FindTenant(context, args.name, /*with_salts=*/true);
  if (!before.ok() && before.error().code != grpc::StatusCode::PERMISSION_DENIED) {
    return context.Fail(before.error());
  }
  const Reading<v1::TenantBindingChange> change = ReadTenantBindingChange(
      context, args.binding, before.ok() ? FindTenantBinding(*before, args.principal()) : nullptr);
  if (!change.value) {
    return context.Refuse(change.why);
  }
  v1::AlterTenantRequest request;
  request.set_name(args.name);
  request.set_allow_anonymous(args.allows_anonymous);
  *request.add_changes() = *change.value;
  const auto answer = context.client->AlterTenant(WithTenantOptions(context, request));
  if (!answer.ok()) {
    return FinishTenantWrite(context, answer, "");
  }
  const v1::TenantInfo::Binding* bound = FindTenantBinding(answer->tenant(), args.principal());
  if (bound == nullptr) {
    return context.Refuse("the leader's answer lacks the binding", ExitCode::kFailed);
  }
  return FinishTenantWrite(
      context, answer,
      Format("{} {} to tenant {}, {}, {} a password", context.dry_run ? "would bind" : "bound",
             args.principal(), args.name,
             bound->only_roles() || !bound->roles().empty() ? "with " + TenantAccessText(*bound)
             : bound->read_only()                           ? "read-only"
                                                            : "for reads and writes",
             bound->has_password() ? "with" : "without"));
}

ExitCode RunTenantUnbind(const CommandContext& context, const TenantArgs& args) {
  // The controller ignores an unbound principal, so a typing error would look like a revocation.
  const Result<v1::TenantInfo> tenant = FindTenant(context, args.name);
  if (!tenant.ok() && tenant.error().code != grpc::StatusCode::PERMISSION_DENIED) {
    return context.Fail(tenant.error());
  }
  if (tenant.ok() && FindTenantBinding(*tenant, args.principal()) == nullptr) {
    const std::string why =
        fmt::format("{} is not bound to tenant {}", args.principal(), args.name);
    return args.may_be_done ? context.LeaveUnchanged(why)
                            : context.Refuse(why, ExitCode::kNotFound);
  }
  v1::AlterTenantRequest request;
  request.set_name(args.name);
  request.add_unbind(args.principal());
  return FinishTenantWrite(
      context, context.client->AlterTenant(WithTenantOptions(context, request)),
      Format("{} {} from tenant {}", context.dry_run ? "would unbind" : "unbound", args.principal(),
             args.name));
}

ExitCode RunTenantDelete(const CommandContext& context, const TenantArgs& args) {
  const Result<v1::TenantInfo> tenant = FindTenant(context, args.name);
  if (tenant.ok() && tenant->key_count() > 0 && !context.dry_run &&
      !context.Confirm(fmt::format("this permanently deletes tenant {} and its {}", args.name,
                                   TenantCountText(tenant->key_count(), "key")),
                       args.is_sure, /*script_needs_yes=*/true)) {
    return ExitCode::kFailed;
  }
  if (!tenant.ok() && ExitCodeFor(tenant.error()) != ExitCode::kNotFound &&
      ExitCodeFor(tenant.error()) != ExitCode::kNotAllowed) {
    return context.Fail(tenant.error());
  }
  v1::DeleteTenantRequest request;
  request.set_name(args.name);
  const auto answer = context.client->DeleteTenant(WithTenantOptions(context, request));
  if (!answer.ok() && answer.error().code == grpc::StatusCode::NOT_FOUND && args.may_be_done) {
    return context.LeaveUnchanged(fmt::format("tenant {} does not exist", args.name));
  }
  return FinishTenantWrite(
      context, answer,
      Format("{} tenant {}", context.dry_run ? "would delete" : "deleted", args.name));
}

ExitCode RunTenantList(const CommandContext& context, const TenantArgs&) {
  const Result<v1::ListTenantsResponse> answer = context.client->ListTenants({});
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    return context.PrintJson(*answer);
  }
  PrintTenantTable(context.out, *answer);
  return ExitCode::kOk;
}

ExitCode RunTenantDescribe(const CommandContext& context, const TenantArgs& args) {
  const Result<v1::TenantInfo> tenant = FindTenant(context, args.name);
  if (!tenant.ok()) {
    return context.Fail(tenant.error());
  }
  if (context.json()) {
    return context.PrintJson(*tenant);
  }
  PrintTenantDetails(context.out, *tenant);
  return ExitCode::kOk;
}

using SharedTenantArgs = std::shared_ptr<TenantArgs>;

void AddTenantLimitOptions(CLI::App& command, const SharedTenantArgs& args, bool has_defaults) {
  const auto add = [&](const std::string& flag, Reading<int64_t> (*parse)(std::string_view),
                       void (v1::TenantLimits::*set)(int64_t), const std::string& help,
                       const std::string& fallback) {
    const auto read = [=](const std::string& text) {
      const Reading<int64_t> number = parse(text);
      if (number.value.value_or(0) <= 0) {
        throw CLI::ValidationError(flag, Format("{} is not a positive amount{}{}", text,
                                                number.why.empty() ? "" : "; ", number.why));
      }
      (args->limits.*set)(*number.value);
    };
    command
        .add_option_function<std::string>(
            flag, read, has_defaults ? fmt::format("{} (default: {})", help, fallback) : help)
        ->type_name(flag.ends_with("bytes") ? "SIZE" : "COUNT");
  };
  add("--max-bytes", ParseBytes, &v1::TenantLimits::set_max_bytes,
      "Limit the keys and values, with 128 bytes of overhead for each key", "256MiB");
  add("--max-history-bytes", ParseBytes, &v1::TenantLimits::set_max_history_bytes,
      "Compact the history automatically above this size", "--max-bytes");
  add("--max-leases", ParseWhole, &v1::TenantLimits::set_max_leases, "Limit the number of leases",
      "100000");
  const auto read_keep = [args](const std::string& text) {
    const Reading<int64_t> ms = ParseMillis(text, /*may_lack_unit=*/text == "0");
    if (ms.value.value_or(-1) < 0) {
      throw CLI::ValidationError("--keep-history", Format("{} is not a time such as 1h", text));
    }
    args->limits.set_keep_history_ms(*ms.value);
  };
  command
      .add_option_function<std::string>(
          "--keep-history", read_keep,
          std::string("Keep compacted revisions of this age for the operator, or 0 for none") +
              (has_defaults ? " (default: 1h)" : ""))
      ->type_name("TIME");
}

}  // namespace

void AddTenantCommands(CLI::App& app, CommandContext& context) {
  CLI::App& tenant =
      *app.add_subcommand("tenant", "Manage tenants, each of which is a private etcd");
  tenant.require_subcommand(1);
  const auto args = std::make_shared<TenantArgs>();
  const auto add_named = [&](const std::string& verb, const std::string& help,
                             auto run) -> CLI::App& {
    CLI::App& command = *AddVerb(tenant, context, verb, help, run, args);
    command.add_option("NAME", args->name, "Specify the tenant's name")->required();
    return command;
  };

  CLI::App& create = add_named("create", "Create a tenant", RunTenantCreate);
  AddTenantBindingOptions(create, args->binding, /*is_new=*/true);
  AddTenantPortOptions(create, args->port, /*is_new=*/true);
  AddTenantLimitOptions(create, args, /*has_defaults=*/true);
  create.add_flag("--if-not-exists", args->may_be_done,
                  "Succeed without a change if the tenant exists");

  CLI::App& alter = add_named("alter", "Change a tenant's limits or port", RunTenantAlter);
  AddTenantPortOptions(alter, args->port, /*is_new=*/false);
  AddTenantLimitOptions(alter, args, /*has_defaults=*/false);

  AddVerb(tenant, context, "list", "List tenants with their use and limits", RunTenantList, args);
  add_named("describe", "Show a tenant's use, limits and principals", RunTenantDescribe);

  CLI::App& bind =
      add_named("bind", "Give a principal access to a tenant, or change what the options name",
                RunTenantBind);
  AddTenantBindingOptions(bind, args->binding, /*is_new=*/false)->required();

  CLI::App& unbind = add_named("unbind", "Revoke a principal's access", RunTenantUnbind);
  AddTenantPrincipalOption(unbind, args->binding)->required();
  unbind.add_flag("--if-exists", args->may_be_done, "Succeed if the principal is not bound");

  CLI::App& remove = add_named("delete", "Delete a tenant with all its keys", RunTenantDelete);
  remove.add_flag("--if-exists", args->may_be_done, "Succeed if the tenant does not exist");
  remove.add_flag("--yes", args->is_sure,
                  "Confirm the deletion of its keys. A script must pass it");

  for (CLI::App* command : {&create, &alter, &bind}) {
    AddAllowAnonymousFlag(*command, args->allows_anonymous);
  }
  for (CLI::App* command : {&create, &alter, &bind, &unbind, &remove}) {
    AddDryRunFlag(*command, context);
  }
}

}  // namespace kvorum::client::cli
