// Implements `kafka recover`.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/agreement.h"
#include "client/cli/backup_file.h"
#include "client/cli/restore_target.h"
#include "client/flags/import_report.h"

namespace kvorum::client::cli {
namespace {

// A fenced broker is not awaited, but has this long to show that it is ahead.
constexpr std::chrono::seconds kMinSurveyTime{3};
constexpr std::chrono::milliseconds kSurveyPause{100};

struct RecoverArgs {
  KraftImportOptions options;
  std::string backup_file;
  std::vector<int32_t> dead;
  std::vector<int32_t> excluded;
  bool is_sure = false;
};

using BrokerPositions = std::map<int32_t, v1::BrokerPosition>;

bool IsExcluded(const v1::KafkaImportReport& report, const RecoverArgs& args, int32_t broker) {
  const auto& others = report.excluded_broker_ids();
  return std::count(others.begin(), others.end(), broker) > 0 ||
         std::ranges::count(args.excluded, broker) > 0;
}

bool IsInCopies(const v1::KafkaImportReport& report, const v1::BrokerPosition& position) {
  return position.offset() == 0 || std::any_of(report.epochs().begin(), report.epochs().end(),
                                               [&](const v1::EpochSpan& span) {
                                                 return span.epoch() == position.epoch() &&
                                                        span.start_offset() <= position.offset() &&
                                                        position.offset() <= span.end_offset();
                                               });
}

std::set<int32_t> SilentBrokers(const v1::KafkaImportReport& report, const RecoverArgs& args,
                                const BrokerPositions& positions) {
  std::set<int32_t> silent;
  for (const int32_t id : report.unfenced_broker_ids()) {
    if (!positions.contains(id) && std::ranges::count(args.dead, id) == 0 &&
        !IsExcluded(report, args, id)) {
      silent.insert(id);
    }
  }
  return silent;
}

// Has the controllers hold the candidate in memory, and collects the positions of the brokers.
Result<BrokerPositions> SurveyBrokers(const CommandContext& context, const RecoverArgs& args,
                                      const v1::KafkaImportReport& report, RestoreTarget target,
                                      const BackupPieces& file) {
  target.cluster.mutable_origin()->set_only_surveys(true);
  if (const std::optional<CallError> error = SendBackup(context, target, file)) {
    return *error;
  }
  const auto start = std::chrono::steady_clock::now();
  BrokerPositions positions;
  for (auto now = start;
       now < start + kMinSurveyTime ||
       (now < start + context.timeout && !SilentBrokers(report, args, positions).empty());
       now = std::chrono::steady_clock::now()) {
    context.endpoints->Pause(now + kSurveyPause);
    for (const std::string& endpoint : target.endpoints) {
      // A controller that has founded a cluster closes its connections when it gives that up.
      const auto node = DescribeMember(context, endpoint, now + context.timeout / 2);
      if (!node.ok()) {
        return node.error();
      }
      for (const v1::BrokerPosition& seen : node->kafka_brokers()) {
        v1::BrokerPosition& kept = positions.try_emplace(seen.broker_id(), seen).first->second;
        if (std::pair(seen.epoch(), seen.offset()) > std::pair(kept.epoch(), kept.offset())) {
          kept = seen;
        }
      }
    }
  }
  return positions;
}

void ReviewPositions(const BrokerPositions& positions, const RecoverArgs& args,
                     v1::KafkaImportReport& report) {
  const v1::BackupHead& head = report.summary().head();
  const auto refuse = [&report](std::string problem, std::string remedy) {
    v1::KafkaImportReport::Obstacle& obstacle = *report.add_obstacles();
    obstacle.set_problem(std::move(problem));
    obstacle.set_remedy(std::move(remedy));
  };
  for (const auto& [id, position] : positions) {
    *report.add_brokers() = position;
    if (IsExcluded(report, args, id)) {
      continue;
    }
    if (position.cluster_id() != head.cluster_id()) {
      refuse(Format("Broker {} belongs to cluster {}, but the copy belongs to {}.", id,
                    position.cluster_id(), head.cluster_id()),
             "Use a copy from this cluster's brokers, or stop that broker.");
    } else if (!IsInCopies(report, position)) {
      const bool is_ahead = std::pair(position.epoch(), position.offset()) >
                            std::pair(head.end().epoch(), head.end().offset());
      refuse(
          Format("Broker {} is {} every copy, so it may have topics that they lack.", id,
                 is_ahead ? "ahead of" : "outside the log of"),
          Format(
              "Make sure that the old controllers are stopped, and add a new copy of broker "
              "{0}'s metadata directory. To leave that broker refused instead, add --exclude {0}.",
              id));
    } else if (position.leader_epoch() > report.first_epoch()) {
      refuse(Format("Broker {} knows epoch {} from other controllers, so it would ignore the "
                    "recovered ones.",
                    id, position.leader_epoch()),
             Format("Add --exclude {}. After the recovery, stop that broker, copy its log "
                    "directories, and move its "
                    "__cluster_metadata-0 aside. It then drops the topics that the recovery lacks.",
                    id));
    }
  }
  for (const int32_t id : SilentBrokers(report, args, positions)) {
    refuse(Format("Broker {} has not fetched from these controllers, and may be ahead.", id),
           Format("Check their Kafka addresses, security settings and logs, or raise --timeout. If "
                  "the broker is down, add --dead {}.",
                  id));
  }
}

void PrintRecoveryReport(const CommandContext& context, const v1::KafkaImportReport& report) {
  if (context.json()) {
    context.PrintJson(report);
    return;
  }
  if (!report.brokers().empty()) {
    Table table({">BROKER", ">EPOCH", ">END"});
    for (const v1::BrokerPosition& broker : report.brokers()) {
      table.Add(
          {CountText(broker.broker_id()), CountText(broker.epoch()), CountText(broker.offset())});
    }
    table.Print(context.out);
    context.out << "\n";
  }
  context.out << ImportReportText(report);
  context.out << (report.obstacles().empty() ? SummaryText(report.summary()) : "");
}

// Returns the checked controllers, and adds the result of the survey to the report.
Result<RestoreTarget> PrepareRecovery(const CommandContext& context, const RecoverArgs& args,
                                      KraftImport& candidate, BackupPieces& file) {
  constexpr size_t kPieceBytes = size_t{256} << 10;
  constexpr size_t kDigestBytes = 32;
  const std::string& bytes = candidate.backup;
  for (size_t at = 0; at < bytes.size(); at += kPieceBytes) {
    file.push_back(bytes.substr(at, kPieceBytes));
  }
  const v1::BackupSummary& summary = candidate.report.summary();
  Result<RestoreTarget> target = FindRestoreTarget(
      context, {summary.head(), bytes.substr(bytes.size() - kDigestBytes), summary},
      /*trusts_backup=*/false);
  if (target.ok() && !target->is_begun) {
    const auto positions = SurveyBrokers(context, args, candidate.report, *target, file);
    if (!positions.ok()) {
      return positions.error();
    }
    ReviewPositions(*positions, args, candidate.report);
  }
  return target;
}

ExitCode RecoverFromBrokers(const CommandContext& context, const RecoverArgs& args) {
  KraftImportOptions options = args.options;
  options.is_recovery = true;
  if (!args.backup_file.empty()) {
    if (const auto read = ReadBackup(*context.backups, args.backup_file, &options.older_backup);
        !read.ok()) {
      return context.Fail(read.error());
    }
  }
  KraftImport candidate = context.backups->ImportKraft(options);
  BackupPieces file;
  const Result<RestoreTarget> target =
      candidate.backup.empty() ? RestoreTarget() : PrepareRecovery(context, args, candidate, file);
  if (!target.ok()) {
    return context.Fail(target.error());
  }
  PrintRecoveryReport(context, candidate.report);
  if (!candidate.report.obstacles().empty()) {
    return context.Refuse("the cluster cannot be recovered yet; nothing was changed",
                          ExitCode::kFailed);
  }
  if (context.dry_run) {
    context.err << "the cluster can be recovered; nothing was changed\n";
    return ExitCode::kOk;
  }
  if (!context.Confirm(
          "the brokers will follow these controllers, and the old ones must never start again",
          args.is_sure, /*script_needs_yes=*/true)) {
    return ExitCode::kFailed;
  }
  if (const std::optional<CallError> error = SendBackup(context, *target, file)) {
    return context.Fail(*error);
  }
  if (const auto brokers = context.client->ListBrokers({}); !brokers.ok()) {
    return context.Refuse("the cluster is recovered, but has no leader yet; run `kvorumctl status`",
                          ExitCode::kUnhealthy);
  }
  (context.json() ? context.err : context.out) << "The cluster is recovered. Check with `kvorumctl "
                                                  "broker lag` that every broker catches up.\n";
  return ExitCode::kOk;
}

}  // namespace

void AddKafkaRecoverCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<RecoverArgs>();
  CLI::App* command = AddVerb(*app.get_subcommand("kafka"), context, "recover",
                              "Rebuild lost controllers from the metadata log of running brokers",
                              RecoverFromBrokers, args);
  command
      ->add_option(
          "directories", args->options.directories,
          "Read these copies, each with a broker's meta.properties and __cluster_metadata-0")
      ->required();
  command->add_option(
      "--backup", args->backup_file,
      "Take policies, entries and drains from this backup, because brokers lack them");
  command->add_option("--dead", args->dead, "Do not wait for these brokers, for example 4,5")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(AtLeast(0));
  command
      ->add_option("--exclude", args->excluded,
                   "Recover without these running brokers, which stay refused if they know more")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(AtLeast(0));
  command
      ->add_option("--history-of", args->options.history_of,
                   "Keep this broker's history if the copies are from different ones")
      ->check(AtLeast(0));
  command->add_option("--listener-name", args->options.listener_name,
                      "Match the brokers' controller.listener.names (default: as in the log)");
  command->add_flag("--drop-delegation-tokens", args->options.drops_delegation_tokens,
                    "Leave out delegation tokens, which then stop working");
  command->add_flag("--yes", args->is_sure, "Skip the confirmation");
  AddDryRunFlag(*command, context);
}

}  // namespace kvorum::client::cli
