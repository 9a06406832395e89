#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>

#include "client/cli/input.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/text.h"
#include "client/common/scram/scram.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

struct TenantArgs {
  std::string name;
  std::string principal;
  std::string password_file;
  bool is_read_only = false;
  v1::TenantLimits limits;
  bool may_be_done = false;  // --if-not-exists or --if-exists
  bool is_sure = false;
};

// Returns the binding that the arguments describe. The password itself is never sent.
Reading<v1::TenantBinding> MakeTenantBinding(const CommandContext& context,
                                             const TenantArgs& args) {
  constexpr int32_t kIterations = 4096;
  v1::TenantBinding binding;
  binding.set_principal(args.principal);
  binding.set_read_only(args.is_read_only);
  if (args.password_file.empty()) {
    return {binding, ""};
  }
  const Reading<std::string> password = ReadFirstLine(args.password_file);
  const std::string salt = DrawSalt();
  if (!password.value || salt.empty()) {
    return {std::nullopt, password.value ? "cannot generate a random salt" : password.why};
  }
  if (Trim(*password.value) != *password.value) {
    context.err << "note: the password has leading or trailing white space, which is kept\n";
  }
  binding.mutable_password()->set_salt(salt);
  binding.mutable_password()->set_iterations(kIterations);
  binding.mutable_password()->set_stored_key(
      DeriveScramKeys(v1::SCRAM_MECHANISM_SHA_256, *password.value, salt, kIterations).stored_key);
  return {binding, ""};
}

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

ExitCode RunTenantCreate(const CommandContext& context, const TenantArgs& args) {
  v1::CreateTenantRequest request;
  request.set_name(args.name);
  *request.mutable_limits() = args.limits;
  if (!args.principal.empty()) {
    const Reading<v1::TenantBinding> binding = MakeTenantBinding(context, args);
    if (!binding.value) {
      return context.Refuse(binding.why);
    }
    *request.add_bindings() = *binding.value;
  }
  const auto answer = context.client->CreateTenant(WithTenantOptions(context, request));
  // The reason is the same if the principal belongs to another tenant.
  if (args.may_be_done && !answer.ok() && answer.error().reason == v1::DUPLICATE_RESOURCE &&
      FindTenant(context, args.name).ok()) {
    return context.LeaveUnchanged(fmt::format("tenant {} exists", args.name));
  }
  if (answer.ok() && args.principal.empty()) {
    context.err << Format(
        "note: no client can use the tenant until you run `kvorumctl tenant bind {} --principal "
        "User:NAME`\n",
        args.name);
  }
  return FinishWithTenantCost(
      context, answer,
      Format("{} tenant {}", context.dry_run ? "would create" : "created", args.name));
}

ExitCode RunTenantAlter(const CommandContext& context, const TenantArgs& args) {
  if (args.limits.ByteSizeLong() == 0) {
    return context.Refuse("give --max-bytes, --max-history-bytes or --max-leases");
  }
  v1::AlterTenantRequest request;
  request.set_name(args.name);
  *request.mutable_limits() = args.limits;
  return FinishWithTenantCost(
      context, context.client->AlterTenant(WithTenantOptions(context, request)),
      Format("{} the limits of tenant {}", context.dry_run ? "would set" : "set", args.name));
}

ExitCode RunTenantBind(const CommandContext& context, const TenantArgs& args) {
  const Reading<v1::TenantBinding> binding = MakeTenantBinding(context, args);
  if (!binding.value) {
    return context.Refuse(binding.why);
  }
  v1::AlterTenantRequest request;
  request.set_name(args.name);
  *request.add_bind() = *binding.value;
  return FinishTenantWrite(
      context, context.client->AlterTenant(WithTenantOptions(context, request)),
      Format("{} {} to tenant {}, {}, {} a password", context.dry_run ? "would bind" : "bound",
             args.principal, args.name, args.is_read_only ? "read-only" : "for reads and writes",
             args.password_file.empty() ? "without" : "with"));
}

ExitCode RunTenantUnbind(const CommandContext& context, const TenantArgs& args) {
  // The controller ignores an unbound principal, so a typing error would look like a revocation.
  const Result<v1::TenantInfo> tenant = FindTenant(context, args.name);
  if (!tenant.ok() && tenant.error().code != grpc::StatusCode::PERMISSION_DENIED) {
    return context.Fail(tenant.error());
  }
  if (tenant.ok() && FindTenantBinding(*tenant, args.principal) == nullptr) {
    const std::string why = fmt::format("{} is not bound to tenant {}", args.principal, args.name);
    return args.may_be_done ? context.LeaveUnchanged(why)
                            : context.Refuse(why, ExitCode::kNotFound);
  }
  v1::AlterTenantRequest request;
  request.set_name(args.name);
  request.add_unbind(args.principal);
  return FinishTenantWrite(
      context, context.client->AlterTenant(WithTenantOptions(context, request)),
      Format("{} {} from tenant {}", context.dry_run ? "would unbind" : "unbound", args.principal,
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
}

// Rejects an empty value, such as an unset shell variable, which would otherwise mean "absent".
std::string ValidateTenantValue(const std::string& text) {
  return text.empty() ? "the value is empty" : "";
}

CLI::Option* AddTenantPrincipalOption(CLI::App& command, const SharedTenantArgs& args) {
  return command
      .add_option("--principal", args->principal,
                  "Specify the principal, for example User:alice. Clients without a certificate "
                  "or password are User:ANONYMOUS")
      ->check(ValidateTenantValue);
}

// Returns the option --principal.
CLI::Option* AddTenantBindingOptions(CLI::App& command, const SharedTenantArgs& args) {
  CLI::Option* principal = AddTenantPrincipalOption(command, args);
  command
      .add_option("--password-file", args->password_file,
                  "Read the principal's password from the first line of this file, or - for "
                  "standard input")
      ->check(ValidateTenantValue)
      ->needs(principal);
  command.add_flag("--read-only", args->is_read_only, "Allow the principal only to read and watch")
      ->needs(principal);
  return principal;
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
  AddTenantBindingOptions(create, args);
  AddTenantLimitOptions(create, args, /*has_defaults=*/true);
  create.add_flag("--if-not-exists", args->may_be_done,
                  "Succeed without a change if the tenant exists");

  CLI::App& alter = add_named("alter", "Change a tenant's limits", RunTenantAlter);
  AddTenantLimitOptions(alter, args, /*has_defaults=*/false);

  AddVerb(tenant, context, "list", "List tenants with their use and limits", RunTenantList, args);
  add_named("describe", "Show a tenant's use, limits and principals", RunTenantDescribe);

  CLI::App& bind =
      add_named("bind", "Give a principal access to a tenant, or replace its access and password",
                RunTenantBind);
  AddTenantBindingOptions(bind, args)->required();

  CLI::App& unbind = add_named("unbind", "Revoke a principal's access", RunTenantUnbind);
  AddTenantPrincipalOption(unbind, args)->required();
  unbind.add_flag("--if-exists", args->may_be_done, "Succeed if the principal is not bound");

  CLI::App& remove = add_named("delete", "Delete a tenant with all its keys", RunTenantDelete);
  remove.add_flag("--if-exists", args->may_be_done, "Succeed if the tenant does not exist");
  remove.add_flag("--yes", args->is_sure,
                  "Confirm the deletion of its keys. A script must pass it");

  for (CLI::App* command : {&create, &alter, &bind, &unbind, &remove}) {
    AddDryRunFlag(*command, context);
  }
}

}  // namespace kvorum::client::cli
