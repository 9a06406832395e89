#include "server/cmd/command_line.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/flags/command_line.h"
#include "client/flags/number_options.h"
#include "server/base/exit_codes.h"
#include "server/base/status_macros.h"
#include "server/cmd/dump_log.h"
#include "server/cmd/print.h"
#include "server/cmd/probe.h"
#include "server/cmd/recover.h"
#include "server/cmd/run.h"
#include "server/cmd/signal_waiter.h"
#include "server/cmd/verify.h"
#include "server/config/config_loader.h"
#include "server/config/data_dir.h"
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
    std::vector<std::string> warnings;
    const absl::StatusOr<std::string> path =
        ChooseDataDir(ReadDataDir("--data-dir", text), HoldsNode, warnings);
    if (!path.ok()) {
      throw CLI::ValidationError(std::string(path.status().message()));
    }
    for (const std::string& warning : warnings) {
      PrintError(warning);
    }
    return *path;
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

void AddCheck(CLI::App& app, ConfigFlags& flags, std::string& question, int& exit_code) {
  const auto probe = [&question](const LoadedConfig& loaded) { return Probe(loaded, question); };
  AddConfigured(app, "check", "Ask the controller that runs here, on its http-listener", flags,
                exit_code, probe)
      ->add_option(
          "question", question,
          "live: does it run? ready: does it lead or hear its leader, and has it caught up?")
      ->required()
      ->check(CLI::IsMember({"live", "ready"}));
}

struct DevFlags {
  ConfigFlags config;
  std::optional<int32_t> controller_count;
  std::optional<int64_t> trouble_seed;
  std::string trouble_without;
};

void AddDev(CLI::App& app, DevFlags& flags, int& exit_code) {
  const auto run = [&flags](const LoadedConfig& loaded) {
    const auto kinds = trouble::KindsWithout(SplitList(flags.trouble_without));
    if (!kinds.ok()) {
      return UsageError("--trouble-without: " + std::string(kinds.status().message()));
    }
    const int32_t count = flags.controller_count.value_or(flags.trouble_seed.has_value() ? 3 : 1);
    return RunDev(loaded, {count, flags.trouble_seed, *kinds});
  };
  CLI::App* dev =
      AddConfigured(app, "dev", "One controller or several on loopback, without any preparation",
                    flags.config, exit_code, run);
  dev->option_defaults()->group("A cluster in one process, to test brokers");
  dev->add_option("--controllers", flags.controller_count,
                  "How many, 10 ports apart [1; with --trouble 3]")
      ->check(client::cli::AtLeast(1, kMaxDevControllers));
  CLI::Option* seed = dev->add_option("--trouble", flags.trouble_seed,
                                      "Misbehave on purpose, in the order of this seed, and watch "
                                      "brokers for `kvorumctl broker check`")
                          ->check(client::cli::AtLeast(0, INT64_MAX));
  dev->add_option("--trouble-without", flags.trouble_without,
                  fmt::format("Kinds to leave out: {}", fmt::join(trouble::kKindNames, ", ")))
      ->needs(seed)
      ->join(',');
}

int PrintConfig(const LoadedConfig& loaded) {
  for (const std::string& warning : loaded.warnings) {
    PrintError(warning);
  }
  Write(DescribeConfig(loaded));
  return kExitOk;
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
    PrintError(
        fmt::format("--directory-id {} must never have been another disk's: this one knows "
                    "nothing of what that has voted. Without the flag an id is drawn",
                    flags.directory_id));
  }
  Print("formatted {} for node {} of cluster {} (generation {:016x}, directory {})\n",
        flags.data_dir, properties->node_id, properties->cluster_id, properties->generation,
        properties->directory_id);
  return kExitOk;
}

void AddFormat(CLI::App& app, FormatFlags& flags, int& exit_code) {
  CLI::App* command = app.add_subcommand("format", "Prepare a data directory; once per node");
  AddDataDir(*command, flags.data_dir, "Directory to prepare");
  command->add_option("--cluster-id", flags.cluster_id, "Name of the cluster: [A-Za-z0-9_-]{1,64}")
      ->required();
  command->add_option("--node-id", flags.node_id, "Id of this node, from 0")->required();
  CLI::Option* voters = command->add_option(
      "--initial-voters", flags.initial_voters,
      "<node id>@<host>:<controller port>:<directory id>,… the same list on every node of a new "
      "quorum; `kvorumd random-id` draws a directory id");
  CLI::Option* generation =
      command->add_option("--generation", flags.generation,
                          "Of a cluster that was recovered, or that the node joins: 16 hexadecimal "
                          "digits, as `kvorumd recover apply`, `kvorumctl status` and `kvorumctl "
                          "quorum describe` print it");
  CLI::Option* none =
      command
          ->add_flag("--no-initial-voters", flags.no_initial_voters,
                     "For a node that joins a quorum: it begins as an observer; then see "
                     "`kvorumctl quorum add-voter`")
          ->excludes(voters)
          ->needs(generation);
  command
      ->add_option("--directory-id", flags.directory_id,
                   "Of the node that joins; else one is drawn")
      ->needs(none);
  command->callback([&flags, &exit_code] { exit_code = RunFormat(flags); });
}

// --output text|json
void AddOutput(CLI::App& command, bool& json) {
  command
      .add_option_function<std::string>(
          "--output", [&json](const std::string& format) { json = format == "json"; },
          "text, or json: one object per line, of protos/kvorum/v1/offline.proto [text]")
      ->transform(CLI::IsMember({"text", "json"}, CLI::ignore_case));
}

void AddDumps(CLI::App& app, DumpOptions& options, int& exit_code) {
  CLI::App* log = app.add_subcommand("dump-log", "Print the log of a stopped node");
  log->add_flag("--batches-only", options.without_records, "Leave the records out");
  log->callback([&options, &exit_code] { exit_code = DumpLog(options); });
  CLI::App* snapshot =
      app.add_subcommand("dump-snapshot", "Print a snapshot of a stopped node, the newest");
  snapshot->add_option("--end", options.snapshot_end, "The one that ends at this offset");
  snapshot->add_flag("--summary", options.without_records, "Leave the records out");
  snapshot->callback([&options, &exit_code] { exit_code = DumpSnapshot(options); });
  for (CLI::App* command : {log, snapshot}) {
    AddDataDir(*command, options.data_dir, "Directory of the node, or a copy of it");
    AddOutput(*command, options.json);
  }
}

void AddVerify(CLI::App& app, VerifyOptions& options, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "verify", "Check everything that a stopped node has on disk, without changing it");
  AddDataDir(*command, options.data_dir, "Directory of the node, or a copy of it");
  AddOutput(*command, options.json);
  command->callback([&options, &exit_code] { exit_code = Verify(options); });
}

struct RecoverFlags {
  RecoverInspectOptions inspect;
  RecoverApplyOptions apply;
};

void AddRecover(CLI::App& app, RecoverFlags& flags, int& exit_code) {
  CLI::App* recover =
      app.add_subcommand("recover", "After a majority of the controllers is lost for good");
  recover->require_subcommand(1);
  CLI::App* inspect = recover->add_subcommand(
      "inspect", "Compare the surviving directories: which is best, and what may be lost");
  AddDataDir(*inspect, flags.inspect.data_dirs,
             "Directory of a stopped node, or a copy of it; once for each that survives");
  AddOutput(*inspect, flags.inspect.json);
  inspect->callback([&flags, &exit_code] { exit_code = RecoverInspect(flags.inspect); });
  CLI::App* apply = recover->add_subcommand(
      "apply", "Make the node of a directory the only voter, in a new generation of the cluster");
  AddDataDir(*apply, flags.apply.data_dir, "Directory of the stopped node");
  apply->add_flag("--yes-lose-data", flags.apply.yes_lose_data,
                  "What only the other voters had is lost; they can never come back");
  apply->add_flag("--accept-quarantine", flags.apply.accept_quarantine,
                  "Even though this directory is known to have lost something itself");
  apply->callback([&flags, &exit_code] { exit_code = RecoverApply(flags.apply); });
}

}  // namespace

int RunCommandLine(int argc, char** argv) {
  if (argc > 1 && (argv[1] == std::string_view("run") || argv[1] == std::string_view("dev"))) {
    SignalWaiter::BlockHangup();  // before the settings are read
  }
  client::cli::PrepareOutput();
  CLI::App app("kvorumd: a controller of a Kvorum metadata quorum", "kvorumd");
  app.failure_message(client::cli::ExplainError);
  app.require_subcommand(1);
  int exit_code = kExitOk;
  ConfigFlags run_flags;
  DevFlags dev_flags;
  ConfigFlags config_flags;
  ConfigFlags check_flags;
  std::string question;
  FormatFlags format_flags;
  DumpOptions dump_options;
  VerifyOptions verify_options;
  RecoverFlags recover_flags;
  AddConfigured(app, "run", "Serve from a data directory; with --observer, streams and reads alone",
                run_flags, exit_code, Run);
  AddFormat(app, format_flags, exit_code);
  app.add_subcommand("random-id", "Print a random UUID")->callback([] {
    Print("{}\n", RandomId());
  });
  AddDev(app, dev_flags, exit_code);
  AddDumps(app, dump_options, exit_code);
  AddVerify(app, verify_options, exit_code);
  AddRecover(app, recover_flags, exit_code);
  AddConfigured(app, "config", "Print every setting, its value and where it came from",
                config_flags, exit_code, PrintConfig);
  AddCheck(app, check_flags, question, exit_code);
  app.set_version_flag("--version", "kvorumd " KVORUM_VERSION, "Print the version and exit");
  app.add_subcommand("version", "Print the version")->callback([] {
    Print("kvorumd {}\n", KVORUM_VERSION);
  });
  ReadNumbersAsWritten(app);
  try {
    client::cli::ParseWords(app, std::vector<std::string>(argv + 1, argv + argc));
  } catch (const CLI::ParseError& error) {
    exit_code = app.exit(error) == 0 ? kExitOk : kExitUsage;  // prints help too
  }
  return FinishOutput(exit_code);
}

}  // namespace kvorum
