#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <climits>

#include "client/cli/import/etcd_follower.h"
#include "client/cli/import/import_plan.h"
#include "client/cli/input.h"
#include "client/cli/json.h"

namespace kvorum::client::cli {
namespace {

// In the order of ImportAction.
constexpr std::array kImportActionNames = {"create", "update",   "delete", "same",
                                           "skip",   "conflict", "unfit"};

// Prints the count of each action and lists the skipped keys. A dry run also lists the keys that
// would change.
void PrintImportPlan(const CommandContext& context, const ImportArgs& args, const ForeignDump& dump,
                     const ImportPlan& plan) {
  Table table({"ACTION", "KEY", "WHY"});
  Json listed = Json::array();
  for (const auto& [key, step] : plan.steps) {
    if (step.action != ImportAction::kSame && (args.is_dry_run || !plan.changes.contains(key))) {
      const char* action = kImportActionNames.at(static_cast<size_t>(step.action));
      table.Add({action, key, step.why});
      listed.push_back({{"action", action}, {"key", key}, {"why", step.why}});
    }
  }
  std::vector<std::string> counts;
  Json json = {{"source", dump.source}};
  for (size_t i = 0; i < kImportActionNames.size(); ++i) {
    const int64_t count = plan.Count(static_cast<ImportAction>(i));
    counts.push_back(fmt::format("{}={}", kImportActionNames[i], count));
    json[kImportActionNames[i]] = count;
  }
  if (context.json()) {
    json["keys"] = listed;
    context.out << JsonLine(json);
  } else {
    if (!listed.empty()) {
      table.Print(context.out);
    }
    context.out << fmt::format("{}: {}\n", PlainText(dump.source), fmt::join(counts, " "));
  }
  context.out.flush();
}

// Warns about likely mistakes in creating the dump that cannot be detected for certain.
void NoteDoubts(const CommandContext& context, const ForeignDump& dump) {
  const auto any = [&](auto holds) {
    return std::any_of(dump.keys.begin(), dump.keys.end(), holds);
  };
  if (dump.etcd_revision == 0) {
    context.err << "note: a snapshot lacks what ZooKeeper has logged since; compare its zxid with "
                   "that of 'srvr'\n";
    if (any([](const ForeignKey& k) { return k.key.find('?') != std::string::npos; })) {
      context.err << "note: some paths have a '?', which Java prints for other letters unless "
                     "LC_ALL=C.UTF-8\n";
    }
  } else if (!dump.keys.empty() && !any([](const ForeignKey& k) { return !k.value.empty(); })) {
    context.err << "note: all values are empty, as with etcdctl's --keys-only\n";
  }
}

ExitCode CheckImportPlan(const CommandContext& context, const ImportPlan& plan) {
  if (plan.Count(ImportAction::kUnfit) > 0) {
    return context.Refuse(
        "some keys or values are not valid for entries, so nothing was written; use --skip-unfit "
        "to skip them",
        ExitCode::kFailed);
  }
  if (plan.Count(ImportAction::kConflict) > 0) {
    return context.Refuse(
        "some keys conflict with existing entries, so nothing was written; use --overwrite to "
        "replace different values",
        ExitCode::kConflict);
  }
  return plan.excess.empty()
             ? ExitCode::kOk
             : context.Refuse(
                   plan.excess +
                       "; nothing was written: raise it with 'kvorumctl entry limit', or "
                       "divide the keys by --prefix and --namespace",
                   ExitCode::kFailed);
}

Reading<ForeignDump> ReadDumpFile(const ImportArgs& args) {
  const Reading<std::string> text = ReadBytes(args.file);
  if (!text.value.has_value()) {
    return {std::nullopt, text.why};
  }
  Reading<ForeignDump> dump = ParseDump(*text.value);
  if (!dump.value.has_value()) {
    return {std::nullopt, fmt::format("{}: {}", args.file == "-" ? "stdin" : args.file, dump.why)};
  }
  if (!args.follow.empty() && dump.value->etcd_revision == 0) {
    return {std::nullopt,
            "--follow works only with etcd; for ZooKeeper, import a newer snapshot with "
            "--overwrite --prune"};
  }
  return dump;
}

ExitCode ImportEntries(const CommandContext& context, const ImportArgs& flags) {
  const Reading<ForeignDump> dump = ReadDumpFile(flags);
  if (!dump.value.has_value()) {
    return context.Refuse(dump.why);
  }
  const Result<ImportLimits> limits = FindImportLimits(context, flags.name_space);
  if (!limits.ok()) {
    return context.Fail(limits.error());
  }
  ImportArgs args = flags;
  args.limits = *limits;
  v1::ListEntriesRequest request;
  request.set_namespace_(args.name_space);
  const Result<v1::ListEntriesResponse> present = ListEntries(context, request, INT_MAX);
  if (!present.ok()) {
    return context.Fail(present.error());
  }
  const ImportPlan plan = PlanImport(args, *dump.value, *present);
  PrintImportPlan(context, args, *dump.value, plan);
  NoteDoubts(context, *dump.value);
  if (const ExitCode code = CheckImportPlan(context, plan);
      code != ExitCode::kOk || args.is_dry_run) {
    return code;
  }
  if (const int64_t count = plan.Count(ImportAction::kDelete);
      count > 0 && !context.Confirm(fmt::format("the import deletes {} entries", count), args.yes,
                                    /*script_needs_yes=*/true)) {
    return ExitCode::kFailed;
  }
  EntryWriter writer(context, args.name_space);
  for (const v1::Entry& entry : present->entries()) {
    if ((args.overwrites || plan.steps.contains(entry.key())) && !LivesWithSession(entry)) {
      writer.Adopt(entry);
    }
  }
  const ExitCode code = writer.Write(plan.changes);
  context.err << fmt::format("{} of {} changes written{}\n", writer.written(), plan.changes.size(),
                             code == ExitCode::kOk ? "" : "; run the same command again to resume");
  if (code != ExitCode::kOk || args.follow.empty()) {
    return code;
  }
  const std::vector<ForeignKey>& keys = dump.value->keys;
  if (std::any_of(keys.begin(), keys.end(), [&](const auto& k) { return k.key == args.until; })) {
    context.err
        << "note: the dump has the key of --until already; only its next put ends the import\n";
  }
  return FollowEtcd(context, args, *dump.value, writer);
}

}  // namespace

void AddImportCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<ImportArgs>();
  CLI::App* verb =
      AddVerb(*app.get_subcommand("entry"), context, "import",
              "Import keys from etcd or ZooKeeper. Run it again to resume after an interruption",
              ImportEntries, args);
  verb->add_option("FILE", args->file,
                   "Read the output of 'etcdctl get --prefix PREFIX -w json' or "
                   "'zkSnapShotToolkit.sh -d SNAPSHOT' from this file, or - for standard input")
      ->required();
  verb->add_option("--namespace", args->name_space,
                   "Import into this namespace instead of the default one");
  CLI::Option* prefix =
      verb->add_option("--prefix", args->prefix, "Import only keys with this prefix");
  verb->add_flag("--strip-prefix", args->strips_prefix, "Remove the prefix from the imported keys")
      ->needs(prefix);
  verb->add_flag("--dry-run,--validate-only", args->is_dry_run,
                 "List the changes without applying them");
  verb->add_flag("--overwrite", args->overwrites,
                 "Replace entries that have another value, and delete them if the key is skipped");
  verb->add_flag("--prune", args->prunes,
                 "Delete entries of the namespace that are not in the dump; with --prefix, only "
                 "those that the prefix covers");
  verb->add_flag("--skip-unfit", args->skips_unfit,
                 "Skip keys and values that are not valid for entries");
  verb->add_flag("--yes", args->yes, "Confirm the deletion of entries. A script must pass it");
  CLI::Option* follow =
      verb->add_option(
              "--follow", args->follow,
              "Keep importing the changes that this command prints until Ctrl-C, for example "
              "'etcdctl watch --prefix PREFIX'. The revision and format flags are appended")
          ->type_name("COMMAND");
  verb->add_option("--until", args->until,
                   "Stop when this key is written in etcd and all earlier changes are imported")
      ->type_name("KEY")
      ->needs(follow);
}

}  // namespace kvorum::client::cli
