#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>

#include <memory>
#include <string>
#include <utility>

#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/cli/json_error.h"

namespace kvorum::client::cli {
namespace {

struct CommitArgs {
  std::string file;
  bool validate_only = false;
};

std::string KindOf(const v1::Operation& operation) {
  const auto* field = v1::Operation::descriptor()->FindFieldByNumber(operation.operation_case());
  return field == nullptr ? "nothing" : std::string(field->name());
}

ExitCode Commit(const CommandContext& context, const CommitArgs& args) {
  const Reading<std::string> text = ReadText(args.file);
  if (!text.value.has_value()) {
    context.err << Format("error: {}\n", text.why);
    return ExitCode::kUsage;
  }
  v1::CommitRequest request;
  google::protobuf::util::JsonParseOptions options;
  options.case_insensitive_enum_parsing = true;
  const auto parsed = google::protobuf::util::JsonStringToMessage(*text.value, &request, options);
  if (!parsed.ok()) {
    context.err << Format("error: {} is not a CommitRequest in protobuf JSON: {}\n", args.file,
                          ExplainJsonError(std::string(parsed.message()), *text.value));
    return ExitCode::kUsage;
  }
  request.mutable_options()->MergeFrom(context.MakeWriteOptions());
  if (args.validate_only) {
    request.mutable_options()->set_validate_only(true);
  }
  const v1::CommitRequest sent = request;
  const Result<v1::CommitResponse> answer = context.client->Commit(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
    return context.ReportPropagation(answer->header());
  }
  for (const v1::Operation& operation : sent.operations()) {
    context.out << KindOf(operation) << "\n";
  }
  context.out << Format("{} operations {}\n", sent.operations_size(),
                        sent.options().validate_only() ? "would be committed" : "committed");
  return context.ReportPropagation(answer->header());
}

}  // namespace

void AddCommitCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<CommitArgs>();
  CLI::App* commit = AddVerb(
      app, context, "commit",
      "Apply a list of operations atomically, given as a CommitRequest in JSON", Commit, args);
  commit
      ->add_option("--file", args->file, "Read the request from this file, or - for standard input")
      ->required();
  commit->add_flag("--validate-only,--dry-run", args->validate_only,
                   "Validate the request without changing anything");
}

}  // namespace kvorum::client::cli
