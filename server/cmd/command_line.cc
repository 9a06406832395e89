#include "server/cmd/command_line.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <functional>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/flags/command_line.h"
#include "client/flags/hand_back_flags.h"
#include "client/flags/number_options.h"
#include "client/flags/standard_streams.h"
#include "client/flags/version.h"
#include "server/base/exit_codes.h"
#include "server/base/status_macros.h"
#include "server/cmd/dump_log.h"
#include "server/cmd/kafka_choose.h"
#include "server/cmd/kafka_directory.h"
#include "server/cmd/kafka_export.h"
#include "server/cmd/kafka_format.h"
#include "server/cmd/kafka_start.h"
#include "server/cmd/manual.h"
#include "server/cmd/print.h"
#include "server/cmd/probe.h"
#include "server/cmd/recover.h"
#include "server/cmd/run.h"
#include "server/cmd/signal_waiter.h"
#include "server/cmd/verify.h"
#include "server/config/config_loader.h"
#include "server/config/data_dir.h"
#include "server/config/safe_defaults.h"
#include "server/config/settings.h"
#include "server/offline/format.h"
#include "server/offline/initial_voters.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {
namespace {

bool HoldsNode(const std::string& data_dir) {
  std::error_code error;
  return std::filesystem::exists(MetaPropertiesPath(data_dir), error);
}

// The --data-dir of a command that takes no other setting.
template <typename Value>
void AddDataDir(CLI::App& command, Value& data_dir, const std::string& help) {
  CLI::Option* option = command.add_option("--data-dir", data_dir, help);
  option->required()->allow_extra_args(false)->transform([](const std::string& text) {
    const absl::StatusOr<std::string> path =
        ChooseDataDir(ReadDataDir("--data-dir", text), HoldsNode);
    if (!path.ok()) {
      throw CLI::ValidationError(std::string(path.status().message()));
    }
    // Kafka's metadata directory holds the data directory.
    const std::string inner = *path + "/kvorum";
    return HoldsNode(inner) && HoldsNode(*path) && !ReadMetaProperties(*path).ok() ? inner : *path;
  });
}

int UsageError(const std::string& message) {
  PrintError(message);
  return kExitUsage;
}

// A command that takes the whole configuration.
CLI::App* AddConfigured(CLI::App& app, const std::string& name, const std::string& help,
                        ConfigFlags& flags, int& exit_code,
                        std::function<int(const LoadedConfig&)> run) {
  CLI::App* command = app.add_subcommand(name, help);
  flags.AddTo(*command);
  command->callback([&flags, &exit_code, run = std::move(run)] {
    const absl::StatusOr<LoadedConfig> loaded = flags.Load(HoldsNode);
    exit_code = loaded.ok() ? run(*loaded) : UsageError(std::string(loaded.status().message()));
  });
  return command;
}

void AddCheck(CLI::App& app, ConfigFlags& flags, ProbeOptions& options, int& exit_code) {
  const auto probe = [&options](const LoadedConfig& loaded) { return Probe(loaded, options); };
  CLI::App* check =
      AddConfigured(app, "check", "Check the local controller through its http-listener", flags,
                    exit_code, probe);
  check
      ->add_option("question", options.question,
                   "live: check that it is running; ready: check that it leads or reaches a leader "
                   "and has caught up; voter: check that it is also a committed voter; stop: check "
                   "that a working quorum of three or more does not depend on it")
      ->required()
      ->check(CLI::IsMember({"live", "ready", "voter", "stop"}));
  check->add_flag("--wait", options.waits,
                  "Repeat the check until it succeeds or the controller does not answer");
}

struct DevFlags {
  ConfigFlags config;
  std::optional<int32_t> controller_count;
  std::optional<int64_t> trouble_seed;
  std::string trouble_without;
  bool serves_etcd = false;
};

void AddDev(CLI::App& app, DevFlags& flags, int& exit_code) {
  const auto run = [&flags](const LoadedConfig& loaded) {
    const auto kinds = faults::KindsWithout(SplitList(flags.trouble_without));
    if (!kinds.ok()) {
      return UsageError("--trouble-without: " + std::string(kinds.status().message()));
    }
    const int32_t count = flags.controller_count.value_or(flags.trouble_seed.has_value() ? 3 : 1);
    return RunDev(loaded, {count, flags.trouble_seed, *kinds, flags.serves_etcd});
  };
  CLI::App* dev = AddConfigured(
      app, "dev", "Run one or more development controllers on loopback, with no setup",
      flags.config, exit_code, run);
  dev->add_flag(
      "--etcd", flags.serves_etcd,
      "Serve etcd's API to a tenant without a login, on 127.0.0.1:2379 or on --etcd-listener");
  dev->option_defaults()->group("Options for testing brokers against a cluster in one process");
  dev->add_option("--controllers", flags.controller_count,
                  "Run this many controllers, 10 ports apart [1; with --trouble 3]")
      ->check(client::cli::AtLeast(1, kMaxDevControllers));
  CLI::Option* seed = dev->add_option("--trouble", flags.trouble_seed,
                                      "Inject faults in the order given by this seed, and observe "
                                      "brokers for `kvorumctl broker check`")
                          ->check(client::cli::AtLeast(0, INT64_MAX));
  dev->add_option("--trouble-without", flags.trouble_without,
                  fmt::format("Skip these kinds of fault: {}", fmt::join(faults::kKindNames, ", ")))
      ->needs(seed)
      ->join(',');
}

int PrintConfig(const LoadedConfig& loaded) {
  for (const std::string& warning : loaded.warnings) {
    PrintError(warning);
  }
  Write(DescribeConfig(loaded));
  const absl::Status status = CheckAuthorizationIsSet(loaded);
  return status.ok() ? kExitOk : UsageError(std::string(status.message()));
}

struct FormatFlags {
  std::string data_dir;
  std::string cluster_id;
  int32_t node_id = -1;
  std::string initial_voters;
  std::string generation;
  bool no_initial_voters = false;
  std::string directory_id;
};

absl::StatusOr<FormatRequest> MakeFormatRequest(const FormatFlags& flags) {
  FormatRequest request{.data_dir = flags.data_dir,
                        .cluster_id = std::string(Unquote(flags.cluster_id)),
                        .node_id = flags.node_id,
                        .initial_voters = {},
                        .generation = std::nullopt,
                        .directory_id = std::string(Unquote(flags.directory_id))};
  KVORUM_ASSIGN_OR_RETURN(request.generation, ParseGeneration(flags.generation));
  if (!flags.no_initial_voters) {
    KVORUM_ASSIGN_OR_RETURN(request.initial_voters, ParseInitialVoters(flags.initial_voters));
  }
  return request;
}

int RunFormat(const FormatFlags& flags) {
  const absl::StatusOr<FormatRequest> request = MakeFormatRequest(flags);
  if (!request.ok()) {
    return UsageError(std::string(request.status().message()));
  }
  const absl::StatusOr<MetaProperties> properties = Format(*request);
  if (!properties.ok()) {
    PrintError(std::string(properties.status().message()));
    return properties.status().code() == absl::StatusCode::kInvalidArgument
               ? kExitUsage
               : DirectoryExitCode(properties.status());
  }
  if (request->initial_voters.empty() && !flags.directory_id.empty()) {
    PrintError(fmt::format(
        "--directory-id {} must never have been used by another data directory, because this one "
        "has no record of its votes. Omit the flag to generate a new id",
        flags.directory_id));
  }
  Print("formatted {} for node {} of cluster {} (generation {:016x}, directory {})\n",
        flags.data_dir, properties->node_id, properties->cluster_id, properties->generation,
        properties->directory_id);
  return kExitOk;
}

void AddFormat(CLI::App& app, FormatFlags& flags, int& exit_code) {
  CLI::App* command = app.add_subcommand("format", "Prepare a data directory (once per node)");
  AddDataDir(*command, flags.data_dir, "Format this directory");
  command
      ->add_option("--cluster-id", flags.cluster_id,
                   "Set the cluster id: [A-Za-z0-9_.+/=()-]{1,64}")
      ->required();
  command->add_option("--node-id", flags.node_id, "Set the node id (0 or greater)")->required();
  CLI::Option* voters = command->add_option(
      "--initial-voters", flags.initial_voters,
      "List the voters of a new quorum, identically on every node: <node id>@<host>:<controller "
      "port>:<directory id>,… `kvorumd random-id` generates a directory id");
  CLI::Option* generation = command->add_option(
      "--generation", flags.generation,
      "Set the generation of a recovered or existing cluster: 16 hexadecimal digits, as printed by "
      "`kvorumd recover apply`, `kvorumctl status` and `kvorumctl quorum describe`");
  CLI::Option* none = command
                          ->add_flag("--no-initial-voters", flags.no_initial_voters,
                                     "Join an existing quorum as an observer; `kvorumctl quorum "
                                     "add-voter` then makes the node a voter")
                          ->excludes(voters)
                          ->needs(generation);
  command
      ->add_option("--directory-id", flags.directory_id,
                   "Set the directory id of a joining node [random]")
      ->needs(none);
  command->callback([&flags, &exit_code] { exit_code = RunFormat(flags); });
}

// --output text|json
void AddOutput(CLI::App& command, bool& json) {
  command
      .add_option_function<std::string>(
          "--output", [&json](const std::string& format) { json = format == "json"; },
          "Print text, or json with one message of protos/kvorum/v1/offline.proto per line [text]")
      ->transform(CLI::IsMember({"text", "json"}, CLI::ignore_case));
}

void AddDumps(CLI::App& app, DumpOptions& options, int& exit_code) {
  CLI::App* log = app.add_subcommand("dump-log", "Print the log of a stopped node");
  log->add_flag("--batches-only", options.without_records, "Omit the records");
  log->callback([&options, &exit_code] { exit_code = DumpLog(options); });
  CLI::App* snapshot = app.add_subcommand(
      "dump-snapshot", "Print a snapshot of a stopped node (by default the newest)");
  snapshot->add_option("--end", options.snapshot_end,
                       "Select the snapshot that ends at this offset");
  snapshot->add_flag("--summary", options.without_records, "Omit the records");
  snapshot->callback([&options, &exit_code] { exit_code = DumpSnapshot(options); });
  for (CLI::App* command : {log, snapshot}) {
    AddDataDir(*command, options.data_dir, "Read this data directory, or a copy of one");
    AddOutput(*command, options.json);
  }
}

void AddVerify(CLI::App& app, VerifyOptions& options, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "verify", "Check the data directory of a stopped node without changing it");
  AddDataDir(*command, options.data_dir, "Check this data directory, or a copy of one");
  AddOutput(*command, options.json);
  command->callback([&options, &exit_code] { exit_code = Verify(options); });
}

struct RecoverFlags {
  RecoverInspectOptions inspect;
  RecoverApplyOptions apply;
};

void AddRecover(CLI::App& app, RecoverFlags& flags, int& exit_code) {
  CLI::App* recover = app.add_subcommand(
      "recover", "Recover a cluster that has permanently lost a majority of its voters");
  recover->require_subcommand(1);
  CLI::App* inspect = recover->add_subcommand(
      "inspect",
      "Compare the surviving directories to find the best log and any possible data loss");
  AddDataDir(
      *inspect, flags.inspect.data_dirs,
      "Inspect this data directory of a stopped node, or a copy; repeat for each surviving node");
  AddOutput(*inspect, flags.inspect.json);
  inspect->callback([&flags, &exit_code] { exit_code = RecoverInspect(flags.inspect); });
  CLI::App* apply = recover->add_subcommand(
      "apply", "Make one node the only voter of a new generation of the cluster");
  AddDataDir(*apply, flags.apply.data_dir, "Recover from this data directory of a stopped node");
  apply->add_flag("--yes-lose-data", flags.apply.yes_lose_data,
                  "Accept that records held only by the other voters are lost, and that those "
                  "voters cannot rejoin");
  apply->add_flag("--accept-quarantine", flags.apply.accept_quarantine,
                  "Continue even if this directory is quarantined because it lost data");
  apply->callback([&flags, &exit_code] { exit_code = RecoverApply(flags.apply); });
}

void AddKafkaFileCommands(CLI::App& kafka, KafkaFileOptions& options, int& exit_code) {
  const auto add = [&](const char* name, const char* help, int (*run)(const KafkaFileOptions&)) {
    CLI::App* command = kafka.add_subcommand(name, help);
    command->add_option("file", options.path, "Read this properties file of a KRaft controller")
        ->required();
    command->add_option("--override", options.overrides, "Set KEY=VALUE; can be repeated")
        ->allow_extra_args(false);
    command->callback([&options, &exit_code, run] { exit_code = run(options); });
    return command;
  };
  CLI::App* check =
      add("check", "List the obstacles to replacing a KRaft controller, and change nothing",
          KafkaCheck);
  AddOutput(*check, options.json);
  check
      ->add_option("--broker-config", options.broker_files,
                   "Also try the login of the broker with this properties file; can be repeated")
      ->allow_extra_args(false);
  add("start", "Run in place of a KRaft controller, with its properties and its directory",
      KafkaStart)
      ->add_flag("--until-kraft", options.until_kraft,
                 "Exit with code 72 once KRaft leads again and `release` would succeed");
  add("release", "Return a stopped controller's directory to a KRaft quorum that has a leader",
      KafkaRelease);
}

void AddKafka(CLI::App& app, KafkaFileOptions& file_options, KafkaExportOptions& options,
              int& exit_code) {
  CLI::App* kafka = app.add_subcommand("kafka", "Replace KRaft controllers, or return to them");
  kafka->require_subcommand(1);
  AddKafkaFileCommands(*kafka, file_options, exit_code);
  AddKafkaFormat(*kafka, exit_code);
  AddKafkaDirectory(*kafka, exit_code);
  AddKafkaChoose(*kafka, exit_code);
  CLI::App* command = kafka->add_subcommand(
      "export", "Write a snapshot for new KRaft controllers, and keep these nodes from starting");
  AddDataDir(*command, options.data_dirs,
             "Directory of a stopped node, or a copy; repeat it for a majority at least");
  command->add_option("--output-dir", options.output_dir, "Write the snapshot into this directory")
      ->required();
  CLI::Option* controllers = command->add_option(
      "--initial-controllers", options.initial_controllers,
      "The list that `kafka-storage format` got: ID@HOST:PORT:DIRECTORY_ID,...");
  command
      ->add_flag("--static-quorum", options.is_static_quorum,
                 "Export for controllers that use controller.quorum.voters")
      ->excludes(controllers);
  client::cli::AddHandBackFlags(*command, options.overrides);
  command->callback([&options, &exit_code] { exit_code = KafkaExport(options); });
  CLI::App* cancel = kafka->add_subcommand(
      "cancel-export",
      "Let exported nodes start again, if KRaft has never started from the export");
  AddDataDir(*cancel, options.data_dirs, "Directory of an exported node; can be repeated");
  cancel->callback([&options, &exit_code] { exit_code = CancelKafkaExport(options.data_dirs); });
}

}  // namespace

int WithCommands(const std::function<void(CLI::App& app, int& exit_code)>& parse) {
  CLI::App app("Run and maintain a Kvorum controller", "kvorumd");
  app.require_subcommand(1);
  int exit_code = kExitOk;
  ConfigFlags run_flags;
  DevFlags dev_flags;
  ConfigFlags config_flags;
  ConfigFlags check_flags;
  ProbeOptions probe;
  FormatFlags format_flags;
  DumpOptions dump_options;
  VerifyOptions verify_options;
  RecoverFlags recover_flags;
  KafkaFileOptions kafka_file_options;
  KafkaExportOptions export_options;
  AddConfigured(app, "run",
                "Run a controller. Flags override KVORUM_* variables, which override the settings "
                "file. With --observer, it serves only streams and reads",
                run_flags, exit_code, Run);
  AddFormat(app, format_flags, exit_code);
  app.add_subcommand("random-id", "Print a random UUID")->callback([] {
    Print("{}\n", RandomId());
  });
  AddDev(app, dev_flags, exit_code);
  AddDumps(app, dump_options, exit_code);
  AddVerify(app, verify_options, exit_code);
  AddRecover(app, recover_flags, exit_code);
  AddKafka(app, kafka_file_options, export_options, exit_code);
  AddConfigured(app, "config", "Print every setting, its value and where it came from",
                config_flags, exit_code, PrintConfig);
  AddCheck(app, check_flags, probe, exit_code);
  app.set_version_flag("--version", client::cli::VersionLine("kvorumd " KVORUM_VERSION),
                       "Print the version and exit");
  app.add_subcommand("version", "Print the version")->callback([] {
    Print("{}\n", client::cli::VersionLine("kvorumd " KVORUM_VERSION));
  });
  client::cli::InstallHelp(app, KvorumdManual());
  ReadNumbersAsWritten(app);
  parse(app, exit_code);
  return exit_code;
}

int RunCommandLine(int argc, char** argv) {
  const auto is_word = [argc, argv](int index, std::string_view word) {
    return index < argc && argv[index] == word;
  };
  if (is_word(1, "run") || is_word(1, "dev") || (is_word(1, "kafka") && is_word(2, "start"))) {
    SignalWaiter::BlockHangup();  // before the settings are read
  }
  client::cli::PrepareOutput();
  return FinishOutput(WithCommands([&](CLI::App& app, int& exit_code) {
    try {
      client::cli::ParseWords(app, std::vector<std::string>(argv + 1, argv + argc));
    } catch (const CLI::ParseError& error) {
      const bool is_ok = client::cli::PrintParseResult(app, error, std::cout, std::cerr);
      exit_code = is_ok ? kExitOk : kExitUsage;
    }
  }));
}

}  // namespace kvorum
