#include <fmt/format.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/common/scram/scram.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

struct CredentialArgs {
  std::string user;
  std::vector<std::string> users;
  v1::ScramMechanism mechanism = v1::SCRAM_MECHANISM_SHA_256;
  int32_t iterations = 4'096;
  std::string password_file;
  int limit = kDefaultListLimit;
};

ExitCode PrintAltered(const CommandContext& context, const std::string& what,
                      const Result<v1::AlterUserScramCredentialsResponse>& answer) {
  return Finish(context, answer, [&](const v1::AlterUserScramCredentialsResponse::Result& result) {
    return fmt::format("{} credential of {}", what, result.user());
  });
}

ExitCode Set(const CommandContext& context, const CredentialArgs& args) {
  // Never an argument, which others can see.
  const Reading<std::string> password = ReadFirstLine(args.password_file);
  const std::string salt = DrawSalt();
  if (!password.value.has_value() || salt.empty()) {
    context.err << Format("error: {}\n",
                          salt.empty() ? "cannot generate a random salt" : password.why);
    return ExitCode::kUsage;
  }
  if (Trim(*password.value) != *password.value ||
      password.value->find("\xc2\xa0") != std::string::npos) {
    context.err
        << "the password has a no-break space, or leading or trailing white space, which is kept\n";
  }
  v1::AlterUserScramCredentialsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  v1::AlterUserScramCredentialsRequest::Upsertion& upsertion = *request.add_upsertions();
  upsertion.set_user(args.user);
  upsertion.set_mechanism(args.mechanism);
  upsertion.set_iterations(args.iterations);
  upsertion.set_salt(salt);
  ScramKeys keys = DeriveScramKeys(args.mechanism, *password.value, salt, args.iterations);
  upsertion.set_stored_key(std::move(keys.stored_key));
  upsertion.set_server_key(std::move(keys.server_key));
  return PrintAltered(context, "set",
                      context.client->AlterUserScramCredentials(std::move(request)));
}

ExitCode Delete(const CommandContext& context, const CredentialArgs& args) {
  v1::AlterUserScramCredentialsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  request.add_deletions()->set_user(args.user);
  request.mutable_deletions(0)->set_mechanism(args.mechanism);
  return PrintAltered(context, context.dry_run ? "would delete" : "deleted",
                      context.client->AlterUserScramCredentials(std::move(request)));
}

ExitCode List(const CommandContext& context, const CredentialArgs& args) {
  using Response = v1::DescribeUserScramCredentialsResponse;
  const Result<Response> answer = CollectPages<Response>(
      args.limit,
      [&](const v1::PageRequest& page) {
        v1::DescribeUserScramCredentialsRequest request;
        request.mutable_users()->Assign(args.users.begin(), args.users.end());
        *request.mutable_page() = page;
        return context.client->DescribeUserScramCredentials(std::move(request));
      },
      [](Response& all, const Response& page) {
        all.mutable_results()->MergeFrom(page.results());
        return all.results_size();
      });
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
  }
  ExitCode exit_code = ExitCode::kOk;
  Table table({"USER", "MECHANISM", ">ITERATIONS"});
  for (const Response::Result& result : answer->results()) {
    if (result.status().code() != 0) {
      exit_code = context.Fail(ItemError(result.status()));
    }
    for (const Response::Credential& credential : result.credentials()) {
      table.Add({result.user(), EnumText(v1::ScramMechanism_Name(credential.mechanism())),
                 CountText(credential.iterations())});
    }
  }
  if (!context.json()) {
    table.Print(context.out);
  }
  context.SayIfCut(answer->page());
  return exit_code;
}

using SharedCredentialArgs = std::shared_ptr<CredentialArgs>;

void AddMechanism(CLI::App& command, const SharedCredentialArgs& args) {
  const std::map<std::string, v1::ScramMechanism> mechanisms{
      {"SHA-256", v1::SCRAM_MECHANISM_SHA_256}, {"SHA-512", v1::SCRAM_MECHANISM_SHA_512}};
  command.add_option("--mechanism", args->mechanism, "Select the hash function")
      ->default_str("SHA-256")
      ->transform(CLI::CheckedTransformer(mechanisms, CLI::ignore_case));
}

}  // namespace

void AddCredentialCommands(CLI::App& app, CommandContext& context) {
  CLI::App* credential = app.add_subcommand("credential", "Manage the SCRAM credentials of users");
  credential->require_subcommand(1);
  const auto args = std::make_shared<CredentialArgs>();

  CLI::App* set = AddVerb(*credential, context, "set", "Set a user's credential", Set, args);
  set->add_option("USER", args->user, "Specify the user name")->required();
  set->add_option("--password-file", args->password_file,
                  "Read the password from the first line of this file, or - for standard input")
      ->required();
  AddMechanism(*set, args);
  set->add_option("--iterations", args->iterations, "Set the iteration count, 4096 to 16384")
      ->capture_default_str();

  CLI::App* remove = AddVerb(*credential, context, "delete", "Delete a credential", Delete, args);
  remove->add_option("USER", args->user, "Specify the user name")->required();
  AddMechanism(*remove, args);
  AddDryRunFlag(*remove, context);

  CLI::App* list =
      AddVerb(*credential, context, "list", "List users and their SCRAM mechanisms", List, args);
  list->add_option("USERS", args->users, "Show only these users");
  list->add_option("--limit", args->limit, "Show at most this many users")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

}  // namespace kvorum::client::cli
