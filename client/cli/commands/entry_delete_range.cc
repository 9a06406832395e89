#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>

#include "client/cli/commands/entry.h"

namespace kvorum::client::cli {
namespace {

struct DeleteRangeArgs {
  std::string name_space;
  std::string prefix;
  std::string start;
  std::string end;
  bool yes = false;
};

ExitCode RunDeleteRange(const CommandContext& context, const DeleteRangeArgs& args) {
  if (args.prefix.empty() && args.start.empty() && args.end.empty()) {
    return context.Refuse(
        "give a non-empty --prefix, --start or --end, because the range would be the whole "
        "namespace");
  }
  const bool deletes = args.yes && !context.dry_run;
  v1::DeleteEntriesRequest request;
  v1::KeyRange& range = *request.mutable_range();
  range.set_namespace_(args.name_space);
  range.set_prefix(args.prefix);
  range.set_start(args.start);
  range.set_end(args.end);
  *request.mutable_options() = context.MakeWriteOptions();
  request.mutable_options()->set_validate_only(!deletes);
  const Result<v1::DeleteEntriesResponse> answer =
      context.client->DeleteEntries(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (!args.yes && !context.dry_run) {
    return context.Refuse(fmt::format("nothing was deleted; add --yes to delete {} entries",
                                      answer->deleted_count()));
  }
  const int64_t locks = answer->skipped_lock_count();
  return FinishWrite(
      context, answer,
      fmt::format("{} {} entries{}", deletes ? "deleted" : "would delete", answer->deleted_count(),
                  locks == 0 ? "" : fmt::format(", but not {} held locks", locks)));
}

}  // namespace

void AddDeleteRangeCommand(CLI::App& entry, CommandContext& context) {
  const auto args = std::make_shared<DeleteRangeArgs>();
  CLI::App* command =
      AddVerb(entry, context, "delete-range",
              "Delete up to 10,000 keys of a range atomically, except locks", RunDeleteRange, args);
  // An unset shell variable must not widen the range.
  const auto not_empty = [](const std::string& text) {
    return text.empty() ? "the value is empty; omit the option if you want no bound" : "";
  };
  command->add_option("--prefix", args->prefix, "Delete only keys with this prefix")
      ->check(not_empty);
  command->add_option("--start", args->start, "Delete only keys from this whole key on")
      ->type_name("KEY")
      ->check(not_empty);
  command->add_option("--end", args->end, "Delete only keys before this whole key")
      ->type_name("KEY")
      ->check(not_empty);
  command->add_flag("--yes", args->yes, "Confirm the deletion. Without it, only count the keys");
  AddDryRunFlag(*command, context);
  AddNamespaceOption(*command, args->name_space);
}

}  // namespace kvorum::client::cli
