#include "client/cli/commands/acl_block.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

struct BlockArgs {
  std::string principal;
  bool deny_on_brokers = false;
};

ExitCode BlockPrincipal(const CommandContext& context, const BlockArgs& args) {
  v1::BlockPrincipalRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  request.set_principal(args.principal);
  request.set_deny_on_brokers(args.deny_on_brokers);
  const Result<v1::BlockPrincipalResponse> answer =
      context.client->BlockPrincipal(std::move(request));
  const ExitCode code =
      Finish(context, answer, [](const v1::BlockPrincipalResponse::Result& result) {
        return fmt::format("created {} {}", result.id(), AclText(result.binding()));
      });
  if (answer.ok()) {
    if (!context.json()) {
      context.out << "blocked " << PlainText(args.principal) << "\n";
    }
    for (const std::string& warning : answer->warnings()) {
      context.err << "warning: " << PlainText(warning) << "\n";
    }
  }
  return code;
}

Result<v1::UnblockPrincipalResponse> SendUnblock(const CommandContext& context,
                                                 const std::string& principal, bool validate_only) {
  v1::UnblockPrincipalRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  request.mutable_options()->set_validate_only(validate_only);
  request.set_principal(principal);
  return context.client->UnblockPrincipal(std::move(request));
}

ExitCode UnblockPrincipal(const CommandContext& context, const BlockArgs& args) {
  const auto answer = SendUnblock(context, args.principal, context.dry_run);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
  } else if (answer->was_blocked()) {
    for (const v1::Acl& acl : answer->deleted_acls()) {
      context.out << PlainText(fmt::format("{} {} {}", context.dry_run ? "would delete" : "deleted",
                                           acl.id(), AclText(acl.binding())))
                  << "\n";
    }
    context.out << (context.dry_run ? "would unblock " : "unblocked ") << PlainText(args.principal)
                << "\n";
  }
  if (!answer->was_blocked()) {
    context.err << "warning: " << PlainText(args.principal)
                << " is not blocked; `kvorumctl acl blocked` lists the principals that are\n";
  }
  return context.ReportPropagation(answer->header());
}

Result<v1::ListBlocksResponse> FindBlocks(const CommandContext& context) {
  using Response = v1::ListBlocksResponse;
  return CollectPages<Response>(
      kMaxListLimit,
      [&](const v1::PageRequest& page) {
        v1::ListBlocksRequest request;
        *request.mutable_page() = page;
        return context.client->ListBlocks(std::move(request));
      },
      [](Response& all, const Response& page) {
        all.mutable_blocks()->MergeFrom(page.blocks());
        return all.blocks_size();
      });
}

ExitCode ListBlocked(const CommandContext& context, const BlockArgs& /*args*/) {
  const Result<v1::ListBlocksResponse> answer = FindBlocks(context);
  return PrintList(context, answer, Table({"PRINCIPAL", "COVERS"}), [&](Table& table) {
    for (const v1::ListBlocksResponse::Block& block : answer->blocks()) {
      table.Add({block.principal(),
                 block.is_denied_on_brokers() ? "controllers, brokers" : "controllers"});
    }
  });
}

}  // namespace

ExitCode FinishUndoOfBlock(const CommandContext& context, const std::string& principal,
                           bool validate_only) {
  const auto answer = SendUnblock(context, principal, validate_only);
  if (!answer.ok()) {
    // A filter can name a principal that is too malformed to be blocked.
    return answer.error().reason == v1::INVALID_REQUEST ? ExitCode::kOk
                                                        : context.Fail(answer.error());
  }
  if (answer->was_blocked() && !context.json()) {
    context.out << (validate_only ? "would unblock " : "unblocked ") << PlainText(principal)
                << "\n";
  }
  return ExitCode::kOk;
}

void WarnOfRemainingBlocks(const CommandContext& context, const std::set<std::string>& principals) {
  if (principals.empty()) {
    return;
  }
  const Result<v1::ListBlocksResponse> answer = FindBlocks(context);
  for (int i = 0; answer.ok() && i < answer->blocks_size(); ++i) {
    if (const std::string& principal = answer->blocks(i).principal();
        principals.contains(principal)) {
      context.err << "warning: " << PlainText(principal)
                  << " is still blocked; use `kvorumctl acl unblock` to change that\n";
    }
  }
}

void AddAclBlockCommands(CLI::App& app, CommandContext& context) {
  CLI::App& acl = *app.get_subcommand("acl");
  const auto args = std::make_shared<BlockArgs>();
  CLI::App* block =
      AddVerb(acl, context, "block",
              "Block a principal, for example after its key was stolen. This also ends its "
              "sessions, locks, streams and downloads. To undo it, use acl unblock",
              BlockPrincipal, args);
  block->add_flag("--deny-on-brokers", args->deny_on_brokers,
                  "In a Kafka cluster, also create DENY ACLs for the brokers. With "
                  "allow.everyone.if.no.acl.found, they lock out every user that has no ACL");
  CLI::App* unblock =
      AddVerb(acl, context, "unblock", "Unblock a principal and delete the DENY ACLs of its block",
              UnblockPrincipal, args);
  AddDryRunFlag(*unblock, context);
  for (CLI::App* command : {block, unblock}) {
    command
        ->add_option("PRINCIPAL", args->principal,
                     "Specify the principal as Type:name, for example User:broker-7")
        ->required();
  }
  AddVerb(acl, context, "blocked", "List the blocked principals", ListBlocked, args);
}

}  // namespace kvorum::client::cli
