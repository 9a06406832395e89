#include <fmt/format.h>

#include "client/cli/cli.h"

namespace kvorum::client::cli {
namespace {

ExitCode WhoAmI(const CommandContext& context) {
  const Result<v1::DescribeQuorumResponse> answer = context.client->DescribeQuorum({});
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  const v1::NodeSecurity& security = answer->security();
  if (context.json()) {
    return context.PrintJson(security);
  }
  const bool is_known = !security.principal().empty();
  Table table({"PRINCIPAL", "SUPER-USER", "AUTHORIZATION", ">NODE"});
  table.Add({is_known ? security.principal() : "-", security.is_super_user() ? "yes" : "no",
             security.authorization().empty() ? "off" : security.authorization(),
             fmt::format("{}", answer->header().node_id())});
  table.Print(context.out);
  return ExitCode::kOk;
}

}  // namespace

void AddWhoAmICommand(CLI::App& app, CommandContext& context) {
  CLI::App* who =
      app.add_subcommand("whoami", "Show the principal that the controllers authenticate you as");
  who->callback([&context] { context.action = [&context] { return WhoAmI(context); }; });
}

}  // namespace kvorum::client::cli
