// Implements `kafka import`.

#include <memory>
#include <string>

#include "client/cli/backup_file.h"
#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/cli/standard_output.h"
#include "client/common/file/atomic_file.h"
#include "client/common/text/value_parser.h"
#include "client/flags/import_report.h"

namespace kvorum::client::cli {
namespace {

struct KafkaImportArgs {
  KraftImportOptions options;
  std::string min_insync_replicas;
  std::string file;
};

void PrintImportReport(const v1::KafkaImportReport& report, const KafkaImportArgs& args,
                       std::ostream& out) {
  out << ImportReportText(report);
  if (report.obstacles().empty()) {
    out << (args.options.is_check
                ? "The cluster can be imported.\n"
                : Format("Wrote {}. Keep the KRaft controllers stopped, and run "
                         "`kvorumctl cluster init --from-backup {} --take-over`.\n",
                         args.file, args.file))
        << SummaryText(report.summary());
  }
}

ExitCode ImportKraftCluster(const CommandContext& context, KafkaImportArgs args) {
  if (args.options.is_check == !args.file.empty()) {
    return context.Refuse("give either --to FILE or --check");
  }
  if (IsStandardOutput(args.file)) {
    return context.Refuse("--to needs a file, because the report goes to standard output");
  }
  if (IsSameWord(args.min_insync_replicas, "none")) {
    args.options.min_insync_replicas = 0;
  } else if (!args.min_insync_replicas.empty()) {
    args.options.min_insync_replicas = ParseId(args.min_insync_replicas);
    if (args.options.min_insync_replicas.value_or(0) <= 0) {
      return context.Refuse(
          Format("--min-insync-replicas: {} is invalid; use a positive number or none",
                 args.min_insync_replicas));
    }
  }
  const KraftImport imported = context.backups->ImportKraft(args.options);
  if (!imported.backup.empty()) {
    if (const absl::Status status = WriteAtomicFile(args.file, imported.backup, {}); !status.ok()) {
      return context.Refuse(std::string(status.message()), ExitCode::kFailed);
    }
  }
  if (context.json()) {
    context.PrintJson(imported.report);
  } else {
    PrintImportReport(imported.report, args, context.out);
  }
  const int count = imported.report.obstacles_size();
  return count == 0 ? ExitCode::kOk
                    : context.Refuse(Format("the cluster cannot be imported because of {} {}",
                                            count, count == 1 ? "obstacle" : "obstacles"),
                                     ExitCode::kFailed);
}

}  // namespace

void AddKafkaImportCommand(CLI::App& app, CommandContext& context) {
  CLI::App* command = app.get_subcommand("kafka")->add_subcommand(
      "import", "Turn the directories of stopped KRaft controllers into a backup for --take-over");
  const auto args = std::make_shared<KafkaImportArgs>();
  command
      ->add_option("directories", args->options.directories,
                   "The metadata.log.dir of each controller, or copies; a majority at least")
      ->required();
  command->add_option("--config", args->options.properties_file, "A controller's properties file")
      ->required();
  command->add_option("--to", args->file, "Write the backup to this file");
  command->add_flag(
      "--check", args->options.is_check,
      "Only list the obstacles. One copy of a running controller's directory suffices");
  command->add_option("--min-insync-replicas", args->min_insync_replicas,
                      "Store this cluster-wide min.insync.replicas if the cluster has none. It "
                      "overrides the brokers' files; none stores nothing");
  command->add_flag("--drop-delegation-tokens", args->options.drops_delegation_tokens,
                    "Leave out delegation tokens, which then stop working");
  command->callback([&context, args] {
    context.is_offline = true;
    context.action = [&context, args] { return ImportKraftCluster(context, *args); };
  });
}

}  // namespace kvorum::client::cli
