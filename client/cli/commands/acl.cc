#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/cli/cli.h"
#include "client/cli/commands/acl_block.h"
#include "client/cli/kafka_ids.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

struct AclArgs {
  v1::AclResourceType resource_type = v1::ACL_RESOURCE_TYPE_ANY;
  std::optional<std::string> resource_name;
  v1::AclPatternType pattern_type = v1::ACL_PATTERN_TYPE_ANY;
  std::optional<std::string> principal;
  std::optional<std::string> host;
  v1::AclOperation operation = v1::ACL_OPERATION_ANY;
  v1::AclPermission permission = v1::ACL_PERMISSION_ANY;
  bool is_denied = false;
  bool is_sure = false;
  bool validate_only = false;
  int limit = kDefaultListLimit;
};

// "topic" → ACL_RESOURCE_TYPE_TOPIC and so on, from the enum's own names.
template <typename Enum>
std::map<std::string, Enum> ValuesByName(const google::protobuf::EnumDescriptor& descriptor,
                                         int first) {
  std::map<std::string, Enum> values;
  for (int i = 0; i < descriptor.value_count(); ++i) {
    const auto& value = *descriptor.value(i);
    if (value.number() >= first) {
      std::string name = EnumText(std::string(value.name()));
      std::transform(name.begin(), name.end(), name.begin(),
                     [](char c) { return c == '_' ? '-' : static_cast<char>(std::tolower(c)); });
      values[name] = static_cast<Enum>(value.number());
    }
  }
  return values;
}

v1::AclFilter ToFilter(const AclArgs& args) {
  v1::AclFilter filter;
  filter.set_resource_type(args.resource_type);
  filter.set_pattern_type(args.pattern_type);
  filter.set_operation(args.operation);
  filter.set_permission(args.permission);
  if (args.resource_name.has_value()) {
    filter.set_resource_name(*args.resource_name);
  }
  if (args.principal.has_value()) {
    filter.set_principal(*args.principal);
  }
  if (args.host.has_value()) {
    filter.set_host(*args.host);
  }
  return filter;
}

ExitCode Create(const CommandContext& context, const AclArgs& args) {
  v1::CreateAclsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  v1::AclBinding& binding = *request.add_acls();
  binding.set_resource_type(args.resource_type);
  binding.set_resource_name(args.resource_name.value_or(""));
  binding.set_pattern_type(args.pattern_type == v1::ACL_PATTERN_TYPE_ANY
                               ? v1::ACL_PATTERN_TYPE_LITERAL
                               : args.pattern_type);
  binding.set_principal(args.principal.value_or(""));
  binding.set_host(args.host.value_or("*"));
  binding.set_operation(args.operation);
  binding.set_permission(args.is_denied ? v1::ACL_PERMISSION_DENY : v1::ACL_PERMISSION_ALLOW);
  const std::string text = AclText(binding);
  if (args.is_denied && args.host.has_value()) {
    // The API accepts any host, as Kafka's does, but a DENY that matches no client protects
    // nothing.
    v1::CreateAclsRequest trial = request;
    trial.mutable_options()->Clear();
    trial.mutable_options()->set_validate_only(true);
    const Result<v1::CreateAclsResponse> tried = context.client->CreateAcls(std::move(trial));
    if (tried.ok() && tried->results_size() == 1 && !tried->results(0).warning().empty()) {
      return context.Refuse("this rule would not deny its host: " +
                            PlainText(tried->results(0).warning()));
    }
  }
  const Result<v1::CreateAclsResponse> answer = context.client->CreateAcls(std::move(request));
  if (answer.ok() && answer->results_size() == 1 && !answer->results(0).warning().empty()) {
    context.err << "warning: " << PlainText(answer->results(0).warning()) << "\n";
  }
  return Finish(context, answer, [&](const v1::CreateAclsResponse::Result& result) {
    return fmt::format("created {} {}", result.id(), text);
  });
}

Result<v1::DescribeAclsResponse> FindAcls(const CommandContext& context, const AclArgs& args) {
  using Response = v1::DescribeAclsResponse;
  return CollectPages<Response>(
      args.limit,
      [&](const v1::PageRequest& page) {
        v1::DescribeAclsRequest request;
        *request.mutable_filter() = ToFilter(args);
        *request.mutable_page() = page;
        return context.client->DescribeAcls(std::move(request));
      },
      [](Response& all, const Response& page) {
        all.mutable_acls()->MergeFrom(page.acls());
        return all.acls_size();
      });
}

// Returns true if the filter selects all DENY ACLs of one principal. Scripts that were written
// before `acl unblock` existed undo a block in this way.
bool SelectsAllDenialsOfOne(const AclArgs& args) {
  return args.principal.has_value() && args.permission != v1::ACL_PERMISSION_ALLOW &&
         args.resource_type == v1::ACL_RESOURCE_TYPE_ANY && !args.resource_name.has_value() &&
         args.pattern_type == v1::ACL_PATTERN_TYPE_ANY && !args.host.has_value() &&
         args.operation == v1::ACL_OPERATION_ANY;
}

// Handles the block records that remain after the `deleted` ACLs are gone.
ExitCode HandleBlocks(const CommandContext& context, const AclArgs& args,
                      const std::map<std::string, v1::AclBinding>& deleted) {
  std::set<std::string> denied;
  for (const auto& [id, binding] : deleted) {
    if (binding.permission() == v1::ACL_PERMISSION_DENY &&
        binding.operation() == v1::ACL_OPERATION_ALL &&
        binding.resource_type() == v1::ACL_RESOURCE_TYPE_CLUSTER) {
      denied.insert(binding.principal());
    }
  }
  if (!denied.empty() && SelectsAllDenialsOfOne(args)) {
    return FinishUndoOfBlock(context, *args.principal, args.validate_only);
  }
  if (args.principal.has_value()) {
    denied.insert(*args.principal);
  }
  if (!args.validate_only) {
    WarnOfRemainingBlocks(context, denied);
  }
  return ExitCode::kOk;
}

// Shows the matching ACLs and asks for --yes.
ExitCode RefuseUnconfirmed(const CommandContext& context,
                           const Result<v1::DescribeAclsResponse>& matching) {
  if (!matching.ok()) {
    context.Fail(matching.error());
    return context.Refuse("this deletes all matching ACLs; add --yes to confirm");
  }
  for (const v1::Acl& acl : matching->acls()) {
    context.err << PlainText(fmt::format("would delete {} {}", acl.id(), AclText(acl.binding())))
                << "\n";
  }
  context.SayIfCut(matching->page());
  return context.Refuse(
      fmt::format("this deletes {} matching ACLs; add --yes to confirm", matching->acls_size()));
}

ExitCode Delete(const CommandContext& context, const AclArgs& args) {
  const Result<v1::DescribeAclsResponse> matching = FindAcls(context, args);
  if (!args.is_sure && !args.validate_only) {
    return RefuseUnconfirmed(context, matching);
  }
  // The response has only ids. A caller that may not list ACLs can still delete them.
  std::map<std::string, v1::AclBinding> bindings;
  for (int i = 0; matching.ok() && i < matching->acls_size(); ++i) {
    bindings[matching->acls(i).id()] = matching->acls(i).binding();
  }
  v1::DeleteAclsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  request.mutable_options()->set_validate_only(args.validate_only);
  *request.add_filters() = ToFilter(args);
  const char* verb = args.validate_only ? "would delete" : "deleted";
  const Result<v1::DeleteAclsResponse> answer = context.client->DeleteAcls(std::move(request));
  const ExitCode code = Finish(context, answer, [&](const v1::DeleteAclsResponse::Result& result) {
    for (const std::string& id : result.ids()) {
      const std::string text = bindings.contains(id) ? " " + AclText(bindings.at(id)) : "";
      context.out << PlainText(fmt::format("{} {}{}", verb, id, text)) << "\n";
    }
    return fmt::format("{} {} entries", verb, result.ids_size());
  });
  if (!answer.ok() || answer->results(0).status().code() != 0) {
    return code;
  }
  const ExitCode of_blocks = HandleBlocks(context, args, bindings);
  return code == ExitCode::kOk ? of_blocks : code;
}

ExitCode List(const CommandContext& context, const AclArgs& args) {
  const Result<v1::DescribeAclsResponse> answer = FindAcls(context, args);
  return PrintList(
      context, answer,
      Table({"ID", "PERMISSION", "PRINCIPAL", "HOST", "OPERATION", "RESOURCE", "PATTERN", "NAME"}),
      [&](Table& table) {
        const bool is_kafka = IsKafkaCluster(context);
        for (const v1::Acl& acl : answer->acls()) {
          const v1::AclBinding& binding = acl.binding();
          table.Add({is_kafka ? ToKafkaId(acl.id()) : acl.id(),
                     EnumText(v1::AclPermission_Name(binding.permission())), binding.principal(),
                     binding.host(), EnumText(v1::AclOperation_Name(binding.operation())),
                     EnumText(v1::AclResourceType_Name(binding.resource_type())),
                     EnumText(v1::AclPatternType_Name(binding.pattern_type())),
                     binding.resource_name()});
        }
      });
}

using SharedAclArgs = std::shared_ptr<AclArgs>;

template <typename Enum>
CLI::Option* AddEnum(CLI::App& command, const std::string& name, Enum& value,
                     const std::map<std::string, Enum>& values) {
  return command.add_option(name, value)
      ->transform(CLI::CheckedTransformer(values, CLI::ignore_case));
}

// The options that bindings and filters share; `first`: 1 with ANY, 2 without.
void AddBinding(CLI::App& command, const SharedAclArgs& args, int first) {
  const bool is_filter = first == v1::ACL_RESOURCE_TYPE_ANY;
  CLI::Option* type =
      AddEnum(command, "--resource-type", args->resource_type,
              ValuesByName<v1::AclResourceType>(*v1::AclResourceType_descriptor(), first));
  CLI::Option* name =
      command.add_option("--name", args->resource_name, "Specify the resource name");
  const int first_pattern = is_filter ? first : int{v1::ACL_PATTERN_TYPE_LITERAL};
  AddEnum(command, "--pattern", args->pattern_type,
          ValuesByName<v1::AclPatternType>(*v1::AclPatternType_descriptor(), first_pattern));
  CLI::Option* principal = command.add_option(
      "--principal", args->principal, "Specify the principal as Type:name, for example User:alice");
  command.add_option("--host", args->host,
                     "Specify the client address, a CIDR range, or * for any");
  CLI::Option* operation =
      AddEnum(command, "--operation", args->operation,
              ValuesByName<v1::AclOperation>(*v1::AclOperation_descriptor(), first));
  if (is_filter) {
    AddEnum(command, "--permission", args->permission,
            ValuesByName<v1::AclPermission>(*v1::AclPermission_descriptor(), first));
    return;
  }
  for (CLI::Option* option : {type, name, principal, operation}) {
    option->required();
  }
}

}  // namespace

void AddAclCommands(CLI::App& app, CommandContext& context) {
  CLI::App* acl = app.add_subcommand("acl", "Manage access control lists (ACLs)");
  acl->require_subcommand(1);
  const auto args = std::make_shared<AclArgs>();

  CLI::App* create = AddVerb(*acl, context, "create",
                             "Create an ACL that allows or denies an operation", Create, args);
  AddBinding(*create, args, v1::ACL_RESOURCE_TYPE_TOPIC);
  create->add_flag("--deny", args->is_denied, "Deny the operation instead of allowing it");

  CLI::App* list = AddVerb(*acl, context, "list", "List ACLs", List, args);
  AddBinding(*list, args, v1::ACL_RESOURCE_TYPE_ANY);
  list->add_option("--limit", args->limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();

  CLI::App* remove = AddVerb(*acl, context, "delete", "Delete all matching ACLs", Delete, args);
  AddBinding(*remove, args, v1::ACL_RESOURCE_TYPE_ANY);
  remove->add_flag(
      "--yes", args->is_sure,
      "Confirm the deletion. Without it, the command lists the matching ACLs and fails");
  remove->add_flag("--validate-only,--dry-run", args->validate_only,
                   "List the ACLs that would be deleted without changing anything");
}

}  // namespace kvorum::client::cli
