#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>

#include <memory>
#include <string>
#include <utility>

#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/cli/json.h"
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

// Returns the name of a field that a deleted range has but leaves empty, or an empty string.
// Protobuf takes such a field as absent, so a missing variable in a template would widen the range.
std::string FindEmptyBound(const std::string& text) {
  // Indexing creates a missing member as null, which has no items.
  Json request = Json::parse(text, /*cb=*/nullptr, /*allow_exceptions=*/false);
  if (!request.is_object()) {
    return "";
  }
  for (Json& operation : request["operations"]) {
    for (const char* name : {"delete_entries", "deleteEntries"}) {
      if (!operation.contains(name) || !operation[name].is_object()) {
        continue;
      }
      for (const auto& field : operation[name]["range"].items()) {
        if (field.value().is_null() || (field.key() != "namespace" && field.value() == Json(""))) {
          return field.key();
        }
      }
    }
  }
  return "";
}

std::string DescribeDeletion(const v1::DeleteEntriesRequest& request,
                             const v1::DeleteEntriesResponse& response) {
  std::string text = fmt::format(": {} entries", response.deleted_count());
  const v1::KeyRange& range = request.range();
  for (const auto& [words, value] :
       {std::pair("in namespace", range.namespace_()), std::pair("with prefix", range.prefix()),
        std::pair("from", range.start()), std::pair("before", range.end())}) {
    text += value.empty() ? "" : Format(" {} {}", words, value);
  }
  return text;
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
  if (const std::string field = FindEmptyBound(*text.value); !field.empty()) {
    return context.Refuse("a range to delete has a null or empty " + field +
                          "; omit the field if you want no bound");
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
  for (int i = 0; i < sent.operations_size(); ++i) {
    const v1::Operation& operation = sent.operations(i);
    context.out << KindOf(operation);
    if (operation.has_delete_entries() && i < answer->results_size()) {
      context.out << DescribeDeletion(operation.delete_entries(),
                                      answer->results(i).delete_entries());
    }
    context.out << "\n";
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
