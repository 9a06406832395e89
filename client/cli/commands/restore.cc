// Implements `cluster init --from-backup` and `cluster resume`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/agreement.h"
#include "client/cli/backup_file.h"
#include "client/cli/cli.h"
#include "client/cli/commands/quorum_report.h"
#include "client/cli/restore_target.h"

namespace kvorum::client::cli {
namespace {

constexpr char kUnfenceEnable[] = "broker.unfence.enable";

struct RestoreArgs {
  std::string file;
  bool trusts_backup = false;
  bool brokers_stopped = false;
  bool lock_holders_stopped = false;
  bool takes_over = false;
};

const char* NextStepText(const v1::BackupSummary& summary, const RestoreArgs& args) {
  if (!summary.kafka_release().empty()) {
    return "The Kafka listener is closed. Stop all brokers, copy their log directories, move each "
           "__cluster_metadata-0 aside, and run `kvorumctl cluster resume --brokers-stopped`.\n";
  }
  return args.trusts_backup ? "Brokers can become active as soon as they have registered.\n"
                              "The backup's leaders lead again, and can truncate newer messages.\n"
                            : "Brokers stay fenced until `kvorumctl cluster resume`.\n"
                              "Tenants do not serve until then either.\n";
}

std::string ResultText(const v1::BackupSummary& summary, const RestoreArgs& args,
                       size_t controllers, int32_t leader_id) {
  const std::string text =
      Format("cluster {} is {} {} controllers; node {} leads\n", summary.head().cluster_id(),
             args.takes_over ? "taken over by" : "restored on", controllers, leader_id) +
      SummaryText(summary);
  if (args.takes_over) {
    return text +
           "Never start the old KRaft controllers again. Check with `kvorumctl broker lag` "
           "that every broker catches up.\n";
  }
  return text +
         "Writes made after the backup are lost. Permissions revoked after the backup are "
         "valid again, so revoke them again.\n" +
         NextStepText(summary, args);
}

ExitCode Restore(const CommandContext& context, const RestoreArgs& args) {
  BackupPieces file;
  const Result<InspectedBackup> backup = ReadBackup(*context.backups, args.file, &file);
  if (!backup.ok()) {
    return context.Fail(backup.error());
  }
  if (args.takes_over != backup->head.has_kraft_source()) {
    return context.Refuse(
        args.takes_over
            ? "--take-over accepts only a file from `kvorumctl kafka import`, because running "
              "brokers delete every topic that a backup lacks"
            : "this file is from `kvorumctl kafka import`; add --take-over");
  }
  const Result<RestoreTarget> target = FindRestoreTarget(context, *backup, args.trusts_backup);
  if (!target.ok()) {
    return context.Fail(target.error());
  }
  if (target->has_unused_cluster) {
    // Every voter stops serving that cluster before any installs the backup.
    RestoreTarget first_phase = *target;
    first_phase.cluster.mutable_origin()->set_only_surveys(true);
    if (const std::optional<CallError> error = SendBackup(context, first_phase, file)) {
      return context.Fail(*error);
    }
  }
  if (const std::optional<CallError> error = SendBackup(context, *target, file)) {
    return context.Fail(*error);
  }
  const auto leads = context.client->ListBrokers({});
  if (!leads.ok()) {
    context.err << Format(
        "error: cluster {} is restored, but has no leader yet\n"
        "{}\n",
        backup->head.cluster_id(), Verdict(AskControllers(context)));
    return ExitCode::kUnhealthy;
  }
  AwaitVoters(context);
  const v1::BackupSummary summary = backup->summary;
  if (context.json()) {
    return context.PrintJson(summary);
  }
  context.out << ResultText(summary, args, target->endpoints.size(), leads->header().leader_id());
  return ExitCode::kOk;
}

// Returns the registered brokers that have not reported their log ends.
Result<std::vector<int32_t>> FindSilent(const CommandContext& context) {
  const Result<v1::ListBrokersResponse> brokers = ListBrokers(context, kMaxListLimit);
  if (!brokers.ok()) {
    return brokers.error();
  }
  std::vector<int32_t> silent;
  for (const v1::BrokerInfo& broker : brokers->brokers()) {
    const bool may_have_logs = broker.topics().empty() || broker.replica_count() > 0;
    if (broker.fenced() && may_have_logs && !broker.told_log_ends()) {
      silent.push_back(broker.broker_id());
    }
  }
  return silent;
}

Result<v1::ResumeKafkaResponse> ResumeKafka(const CommandContext& context, bool brokers_stopped) {
  v1::ResumeKafkaRequest request;
  request.set_brokers_stopped(brokers_stopped);
  *request.mutable_options() = context.MakeWriteOptions();
  return context.client->ResumeKafka(std::move(request));
}

void NoteWaitingTenants(const CommandContext& context) {
  const auto quorum = context.client->DescribeQuorumOfLeader();
  if (!quorum.ok()) {
    return;
  }
  for (const auto& problem : quorum->data_plane().tenant_problems()) {
    if (problem.cause() == v1::DataPlaneStatus::TenantProblem::CAUSE_LOCK_WAIT) {
      context.err << Format(
          "note: tenant {} serves in {} s, when the holders of its locks have noticed their loss. "
          "--lock-holders-stopped ends that wait\n",
          problem.name(), problem.seconds());
    }
  }
}

std::optional<CallError> EndLockWait(const CommandContext& context) {
  v1::CloseSessionRequest request;
  request.set_lost_sessions(true);
  *request.mutable_options() = context.MakeWriteOptions();
  const Result<v1::CloseSessionResponse> answer = context.client->CloseSession(std::move(request));
  if (!answer.ok()) {
    return answer.error();
  }
  if (answer->was_open() && !context.json()) {
    context.out << "locks are granted again\n";
  }
  return std::nullopt;
}

ExitCode ResumeBrokersAndTenants(const CommandContext& context, const RestoreArgs& args) {
  if (args.brokers_stopped) {
    const Result<v1::ResumeKafkaResponse> answer = ResumeKafka(context, /*brokers_stopped=*/true);
    if (!answer.ok()) {
      return context.Fail(answer.error());
    }
    if (context.json()) {
      return context.PrintJson(*answer);
    }
    context.out << "the Kafka listener is open; start the brokers\n";
    return ExitCode::kOk;
  }
  // A caller may lack the permission for this.
  const Result<v1::DescribeKafkaResponse> kafka = context.client->DescribeKafka({});
  if (!kafka.ok() && kafka.error().code != grpc::StatusCode::PERMISSION_DENIED) {
    return context.Fail(kafka.error());
  }
  if (kafka.ok() && kafka->enabled()) {
    // This fails with instructions if the listener is closed. Kafka brokers report no log ends.
    if (const auto answer = ResumeKafka(context, /*brokers_stopped=*/false); !answer.ok()) {
      return context.Fail(answer.error());
    }
  } else if (!args.trusts_backup) {
    const Result<std::vector<int32_t>> silent = FindSilent(context);
    if (!silent.ok()) {
      return context.Fail(silent.error());
    }
    if (!silent->empty()) {
      return context.Fail(LocalError(
          grpc::StatusCode::FAILED_PRECONDITION,
          Format("these brokers have not reported their log ends, so the replicas with the longest "
                 "logs are unknown: {}. Start them, or run `kvorumctl broker unregister` for those "
                 "that are permanently lost. With --trust-backup, partitions with a missing report "
                 "get the leader recorded in the backup",
                 std::string(fmt::format("{}", fmt::join(*silent, ", "))))));
    }
  }
  v1::AlterConfigsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  v1::AlterConfigsRequest::Item& item = *request.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  item.add_operations()->set_name(kUnfenceEnable);
  item.mutable_operations(0)->set_operation(v1::CONFIG_OPERATION_DELETE);
  return Finish(context, context.client->AlterConfigs(std::move(request)),
                [](const v1::AlterConfigsResponse::Result&) {
                  return std::string("brokers can become active as soon as they have caught up");
                });
}

ExitCode Resume(const CommandContext& context, const RestoreArgs& args) {
  const ExitCode code = ResumeBrokersAndTenants(context, args);
  if (code != ExitCode::kOk) {
    return code;
  }
  if (!args.lock_holders_stopped) {
    NoteWaitingTenants(context);
    return code;
  }
  const std::optional<CallError> error = EndLockWait(context);
  return error.has_value() ? context.Fail(*error) : ExitCode::kOk;
}

}  // namespace

void AddRestoreCommands(CLI::App& app, CommandContext& context) {
  CLI::App* cluster = app.get_subcommand("cluster");
  CLI::App* init = cluster->get_subcommand("init");
  const auto args = std::make_shared<RestoreArgs>();
  init->add_option("--from-backup", args->file,
                   "Restore this backup with its cluster id, or - for standard input")
      ->excludes(init->get_option("--cluster-id"));
  init->add_flag("--trust-backup", args->trusts_backup,
                 "Let brokers and tenants serve after --from-backup without `cluster resume`. "
                 "The backup's leaders lead again, and can truncate newer messages");
  init->add_flag("--take-over", args->takes_over,
                 "Serve the running Kafka brokers of the KRaft cluster that --from-backup holds")
      ->needs(init->get_option("--from-backup"))
      ->excludes(init->get_option("--trust-backup"));
  // This runs after the subcommand's callback, and overrides its plain initialization.
  cluster->callback([&context, args, init] {
    if (!args->file.empty()) {
      context.action = [&context, args] { return Restore(context, *args); };
    } else if (args->trusts_backup && init->parsed()) {
      context.action = [&context] {
        context.err << "error: --trust-backup needs --from-backup\n";
        return ExitCode::kUsage;
      };
    }
  });
  const auto of_resume = std::make_shared<RestoreArgs>();
  CLI::App* resume = AddVerb(*cluster, context, "resume",
                             "Let brokers and tenants serve after a restore", &Resume, of_resume);
  resume->add_flag("--lock-holders-stopped", of_resume->lock_holders_stopped,
                   "Grant locks and serve tenants at once. Stop every client that held a lock "
                   "before the restore or the recovery first");
  resume->add_flag("--brokers-stopped", of_resume->brokers_stopped,
                   "Open the Kafka listener. Stop all Kafka brokers and copy their log directories "
                   "first");
  resume->add_flag("--trust-backup", of_resume->trusts_backup,
                   "Resume even if brokers have not reported their log ends, using the leaders "
                   "recorded in the backup");
}

}  // namespace kvorum::client::cli
