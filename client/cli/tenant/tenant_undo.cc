#include <fmt/format.h>
#include <re2/re2.h>

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/cli/json.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/pages.h"
#include "client/cli/tenant/past_time.h"
#include "client/cli/tenant/text.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

using KeyDifference = v1::ReadTenantResponse::Difference;

struct TenantUndoArgs {
  std::string name;
  std::vector<std::string> prefixes;
  int64_t revision = 0;
  int64_t time_ms = 0;
  bool reverts_changed = false;
  bool deletes_new = false;
  bool is_sure = false;
  std::string pattern;
  std::string deleted_values;  // "target", "last", or empty if the operator has not chosen
};

struct TenantUndoPlan {
  int64_t revision = 0;
  std::map<std::string, KeyDifference> differences;  // by key, because prefixes can overlap
};

// Returns true if a deleted key has two candidate values, and no flag chooses one. With --revert,
// all keys return to the target, so the deleted ones do too.
bool IsUndecided(const KeyDifference& difference, const TenantUndoArgs& args) {
  return difference.was_rewritten() && !difference.has_lease() && args.deleted_values.empty() &&
         !args.reverts_changed && (difference.earlier_mod_revision() != 0 || !args.deletes_new);
}

struct UndoStep {
  bool is_taken = false;
  const char* text = "";
};

UndoStep UndoStepOf(const KeyDifference& difference, const TenantUndoArgs& args) {
  if (difference.has_lease()) {
    return {false, "skip: has or had a lease"};
  }
  if (difference.was_rewritten() && args.deleted_values == "last") {
    return {true, "restore the last value"};
  }
  if (difference.mod_revision() == 0) {
    const bool existed = difference.earlier_mod_revision() != 0;
    return {existed, existed ? "restore" : "skip: new and deleted"};
  }
  if (difference.earlier_mod_revision() == 0) {
    return {args.deletes_new, args.deletes_new ? "delete" : "skip: new, see --delete-new"};
  }
  return {args.reverts_changed, args.reverts_changed ? "revert" : "skip: changed, see --revert"};
}

Result<TenantUndoPlan> ReadUndoPlan(const CommandContext& context, const TenantUndoArgs& args) {
  RE2::Options options(RE2::Latin1);  // keys are bytes
  options.set_log_errors(false);
  const RE2 pattern(args.pattern, options);
  if (!pattern.ok()) {
    return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                      Format("--match is not a regular expression: {}", pattern.error()));
  }
  TenantUndoPlan plan{.revision = args.revision};
  for (const std::string& prefix : args.prefixes) {
    v1::ReadTenantRequest request;
    request.set_name(args.name);
    request.set_content(v1::ReadTenantRequest::CONTENT_DIFFERENCES);
    request.set_with_rewritten(true);
    request.set_prefix(prefix);
    request.set_revision(plan.revision);
    request.set_time_ms(args.time_ms);
    const auto last = ReadTenantPages(context, request, [&](v1::ReadTenantResponse& page) {
      for (const KeyDifference& difference : page.differences()) {
        if (RE2::PartialMatch(difference.key(), pattern)) {
          plan.differences.emplace(difference.key(), difference);
        }
      }
    });
    if (!last.ok()) {
      return last.error();
    }
    plan.revision = last->revision();
  }
  return plan;
}

void PrintUndoResult(const CommandContext& context, const TenantUndoArgs& args,
                     const TenantUndoPlan& plan, int64_t key_count, int64_t new_revision) {
  if (context.json()) {
    Json keys = Json::array();
    for (const auto& [key, difference] : plan.differences) {
      keys.push_back({{"key", key}, {"action", UndoStepOf(difference, args).text}});
    }
    context.out << JsonLine(
        {{"tenant", args.name},
         {"to_revision", std::to_string(plan.revision)},
         {"revision", new_revision == 0 ? Json() : Json(std::to_string(new_revision))},
         {"key_count", key_count},
         {"keys", keys}});
  } else if (key_count == 0) {
    context.out << Format("there is nothing to undo since revision {}\n", plan.revision);
  } else {
    context.out << Format("{} {} of tenant {} to revision {}\n",
                          context.dry_run ? "would return" : "returned",
                          TenantCountText(key_count, "key"), args.name, plan.revision);
  }
}

ExitCode RunTenantUndo(const CommandContext& context, const TenantUndoArgs& args) {
  if (args.revision == 0 && args.time_ms == 0) {
    return context.Refuse("give --to or --revision. `kvorumctl tenant history` shows both");
  }
  const Result<TenantUndoPlan> plan = ReadUndoPlan(context, args);
  if (!plan.ok()) {
    return context.Fail(plan.error());
  }
  for (const auto& [key, difference] : plan->differences) {
    if (IsUndecided(difference, args)) {
      return context.Refuse(
          Format("the key {} was written after revision {} and then deleted. Add "
                 "--deleted-values=last to give deleted keys their last values, or "
                 "--deleted-values=target to give them their state at that revision",
                 ValueText(key), plan->revision),
          ExitCode::kConflict);
    }
  }
  v1::UndoTenantRequest request;
  request.set_name(args.name);
  request.set_revision(plan->revision);
  Table table({"ACTION", "KEY"});
  for (const auto& [key, difference] : plan->differences) {
    const UndoStep step = UndoStepOf(difference, args);
    table.Add({step.text, key});
    if (step.is_taken) {
      v1::UndoTenantRequest::Key& added = *request.add_keys();
      added.set_key(key);
      added.set_mod_revision(difference.mod_revision());
      added.set_takes_last_value(difference.was_rewritten() && args.deleted_values == "last");
    }
  }
  if (!context.json() && !plan->differences.empty()) {
    table.Print(context.out);
    context.out.flush();
  }
  int64_t new_revision = 0;
  if (!request.keys().empty()) {
    if (!context.dry_run &&
        !context.Confirm(fmt::format("this writes {} of tenant {}",
                                     TenantCountText(request.keys_size(), "key"), args.name),
                         args.is_sure, /*script_needs_yes=*/true)) {
      return ExitCode::kFailed;
    }
    const auto answer = context.client->UndoTenant(WithTenantOptions(context, request));
    if (!answer.ok()) {
      return context.Fail(answer.error());
    }
    new_revision = context.dry_run ? 0 : answer->revision();
  }
  PrintUndoResult(context, args, *plan, request.keys_size(), new_revision);
  return ExitCode::kOk;
}

}  // namespace

void AddTenantUndoCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantUndoArgs>();
  CLI::App& command = *AddVerb(*app.get_subcommand("tenant"), context, "undo",
                               "Bring a tenant's deleted keys back, in one write that watches see",
                               RunTenantUndo, args);
  command.add_option("NAME", args->name, "Specify the tenant's name")->required();
  command.add_option("--prefix", args->prefixes, "Undo the keys with this prefix. Can be repeated")
      ->allow_extra_args(false)
      ->required();
  AddPastTimeOption(command, "--to", args->time_ms, "Return to this age or time");
  command.add_option("--revision", args->revision, "Return to the state after this revision")
      ->check(CLI::Range(int64_t{1}, std::numeric_limits<int64_t>::max()).description(""))
      ->excludes("--to");
  command
      .add_option("--match", args->pattern,
                  "Undo only the keys that contain a match of this RE2 expression")
      ->type_name("REGEX");
  command
      .add_option("--deleted-values", args->deleted_values,
                  "Choose the value of a key that was written and then deleted: the one at the "
                  "target, or its last one")
      ->check(CLI::IsMember({"target", "last"}));
  command.add_flag("--revert", args->reverts_changed,
                   "Also give changed keys their earlier values");
  command.add_flag("--delete-new", args->deletes_new, "Also delete the keys that are newer");
  command.add_flag("--yes", args->is_sure, "Confirm the write. A script must pass it");
  AddDryRunFlag(command, context);
}

}  // namespace kvorum::client::cli
