#include "client/cli/cli.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "client/cli/backup_inspector.h"
#include "client/cli/handshake.h"
#include "client/cli/json.h"
#include "client/cli/manual.h"
#include "client/cli/nouns.h"
#include "client/cli/shell/completion.h"
#include "client/cli/shell/contexts.h"
#include "client/cli/shell/yaml_output.h"
#include "client/common/text/step_text.h"
#include "client/common/text/value_parser.h"
#include "client/flags/command_tree.h"
#include "client/flags/number_options.h"
#include "client/flags/version.h"

namespace kvorum::client::cli {
namespace {

using std::chrono::milliseconds;

// The longest wait that a controller accepts.
constexpr int64_t kMaxWaitSeconds = 300;

bool CanWaitUntilFinished(std::string_view command) {
  return command.starts_with("partition reassign") || command.starts_with("balance") ||
         command.starts_with("broker remove") || command.starts_with("broker can-stop") ||
         command.starts_with("topic set-replicas");
}

void AddGlobalOptions(CLI::App& app, CommandContext& context) {
  app.require_subcommand(1);
  app.fallthrough();
  app.add_option("--endpoints", context.endpoints_text,
                 "Connect to these controllers: host:port,host:port")
      ->envname("KVORUM_ENDPOINTS")
      ->capture_default_str();
  app.add_option("--context", context.context_name,
                 "Use the endpoints and TLS settings saved by 'kvorumctl context set'")
      ->envname("KVORUM_CONTEXT");
  const std::map<std::string, OutputFormat> formats{{"table", OutputFormat::kTable},
                                                    {"json", OutputFormat::kJson},
                                                    {"yaml", OutputFormat::kYaml}};
  app.add_option("--output,-o", context.format, "Select the output format")
      ->transform(CLI::CheckedTransformer(formats, CLI::ignore_case))
      ->envname("KVORUM_OUTPUT");
  const std::map<std::string, int> waits{{"committed", 0}, {"applied", 1}, {"finished", 2}};
  app.add_option_function<int>(
         "--wait",
         [&context](int wait) {
           context.waits_for_brokers = wait == 1;
           context.waits_until_finished = wait == 2;
         },
         "Wait until a write is committed, until every active broker has applied it, or until "
         "reassignments are finished")
      ->transform(CLI::CheckedTransformer(waits, CLI::ignore_case))
      ->envname("KVORUM_WAIT")
      ->default_str("committed");
  app.add_flag("--timeline", context.shows_timeline,
               "Print when the voters and brokers reached a write, by the leader's clock");
  app.add_option("--reason", context.reason, "Record this reason for a write in the log")
      ->envname("KVORUM_REASON");
  app.add_option("--command-config", context.command_config,
                 "Connect with the security in this properties file for Kafka's tools")
      ->type_name("PATH")
      ->envname("KVORUM_COMMAND_CONFIG");
  app.add_option("--timeout", context.timeout_text,
                 "Limit the duration of the command, for example 500ms, 10s or 1h30m")
      ->envname("KVORUM_TIMEOUT")
      ->capture_default_str();
}

// The variables are those of kvorumd's settings: in its container both speak TLS.
void AddTlsOptions(CLI::App& app, TlsOptions& tls) {
  const auto add = [&](const char* flag, const char* variable, std::string& value,
                       const char* help) {
    app.add_option(flag, value, help)
        ->type_name(&value == &tls.server_name ? "TEXT" : "PATH")
        ->envname(variable)
        ->group("TLS options (any of them enables TLS)");
  };
  add("--tls-directory", "KVORUM_TLS_DIRECTORY", tls.directory,
      "Read tls.crt, tls.key and ca.crt from this directory");
  add("--tls-ca", "KVORUM_TLS_CA_FILE", tls.authorities_file,
      "Trust the CAs in this file instead of ca.crt");
  add("--tls-cert", "", tls.certificate_file, "Use this client certificate instead of tls.crt");
  add("--tls-key", "", tls.key_file, "Use this private key instead of tls.key");
  add("--tls-server-name", "", tls.server_name,
      "Expect this name in the controllers' certificates, for example through a tunnel");
}

// Variables come with the quotes and carriage returns that an env file left; a flag is as it was
// typed.
void ReadVariablesAsMeant(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    const std::string variable = option->get_envname();
    if (!variable.empty()) {
      option->transform([variable](const std::string& text) {
        const char* value = std::getenv(variable.c_str());
        return value != nullptr && text == value ? std::string(Unquote(text)) : text;
      });
    }
  }
}

void AddVersion(CLI::App& app, CommandContext& context) {
  app.set_version_flag("--version", VersionLine("kvorumctl " KVORUM_VERSION),
                       "Print the version and exit");
  CLI::App* version = app.add_subcommand("version", "Print the version of kvorumctl");
  version->callback([&context] {
    context.is_offline = true;
    context.action = [&context] {
      context.out << (context.json() ? JsonLine({{"version", KVORUM_VERSION}})
                                     : VersionLine("kvorumctl " KVORUM_VERSION) + "\n");
      return ExitCode::kOk;
    };
  });
}

// Records the flags that were typed, as opposed to taken from variables or defaults.
void NoteTypedFlags(const CLI::App& app, CommandContext& context) {
  for (const CLI::Option* option : app.parse_order()) {
    const std::string name = option->get_single_name();
    context.has_timeout_flag = context.has_timeout_flag || name == "timeout";
    if (name == "context") {
      context.child_variables[option->get_envname()] = context.context_name;
    } else if (ConnectionValues(context).contains(name) && !option->get_envname().empty()) {
      const std::string& value = *ConnectionValues(context).at(name);
      std::error_code ignored;
      context.child_variables[option->get_envname()] =
          name == "endpoints" ? value : std::filesystem::absolute(value, ignored).string();
    }
  }
}

// Reads the files that secure the connection, and adds those of --command-config to `context.tls`.
// Returns the problem with them, or an empty string.
std::string ReadCredentials(CommandContext& context) {
  if (context.command_config.empty()) {
    const std::string fault = context.tls == TlsOptions() ? "" : FindFileFault(context.tls);
    return fault.empty() ? "" : "TLS: " + fault;
  }
  if (context.tls != TlsOptions{.server_name = context.tls.server_name}) {
    return "--command-config cannot be combined with --tls-directory, --tls-ca, --tls-cert or "
           "--tls-key, or with their variables";
  }
  if (context.backups == nullptr) {
    return "--command-config is available only in kvorumctl";
  }
  absl::StatusOr<tls::Credentials> read =
      context.backups->ReadCommandConfig(context.command_config);
  if (!read.ok()) {
    return fmt::format("--command-config: {}", std::string(read.status().message()));
  }
  context.tls.kafka = std::make_shared<const tls::Credentials>(*std::move(read));
  return "";
}

ExitCode RunAction(CommandContext& context) {
  context.timeout = ParseDuration(context.timeout_text);
  if (context.timeout == milliseconds(0)) {
    const std::string why = ParseMillis(context.timeout_text, /*may_lack_unit=*/false).why;
    return context.Refuse(fmt::format(
        "--timeout {}: use a number with its unit, 1ms to 24h, for example 500ms or 10s{}{}",
        context.timeout_text, why.empty() ? "" : "; ", why));
  }
  const Result<std::vector<std::string>> endpoints =
      ParseEndpoints(fmt::format("{}", fmt::join(SplitList(context.endpoints_text), ",")));
  if (!endpoints.ok()) {
    return context.Refuse("--endpoints: " + endpoints.error().message);
  }
  std::optional<TlsOptions> tls;
  if (!context.is_offline) {
    if (const std::string fault = ReadCredentials(context); !fault.empty()) {
      return context.Refuse(fault);
    }
    tls = context.tls == TlsOptions() ? std::nullopt : std::optional(context.tls);
  }
  context.endpoints =
      std::make_shared<Endpoints>(*endpoints, std::move(tls), MemberDiscovery::kOff);
  ControllerClientOptions options;
  options.timeout = context.timeout;
  context.client = std::make_unique<ControllerClient>(context.endpoints, std::move(options));
  std::optional<YamlOutput> yaml;
  if (context.format == OutputFormat::kYaml) {
    yaml.emplace(context.out);
  }
  try {
    return context.action();
  } catch (const JsonConversionError& error) {
    return context.Refuse(error.what(), ExitCode::kFailed);
  }
}

// `code`, unless what was printed did not arrive: scripts take that for all there is.
ExitCode CheckWritten(std::ostream& out, std::ostream& err, ExitCode code) {
  errno = 0;
  out.flush();
  if (out.good()) {
    return code;
  }
  if (errno != EPIPE && !IsReaderGone(out)) {  // who closed the pipe knows
    err << "error: the output cannot be written"
        << (errno == 0 ? "" : ": " + std::generic_category().message(errno)) << "\n";
  }
  return code == ExitCode::kOk ? ExitCode::kFailed : code;
}

}  // namespace

ExitCode CommandContext::Fail(const CallError& error) const {
  std::string hint;
  if (error.code == grpc::StatusCode::UNAVAILABLE && !error.from_server()) {
    const std::string endpoint = endpoints->Preferred();
    const std::string trouble = FindTlsTrouble(endpoint, tls);
    hint = trouble.empty() ? "" : fmt::format("{}: {}", endpoint, trouble);
  }
  PrintError(err, error, hint);
  return ExitCodeFor(error);
}

ExitCode CommandContext::Refuse(const std::string& why, ExitCode code) const {
  err << Format("error: {}\n", why);
  return code;
}

ExitCode CommandContext::LeaveUnchanged(const std::string& why) const {
  out << (json() ? JsonLine({{"unchanged", why}}) : PlainText(why) + "\n");
  return ExitCode::kOk;
}

v1::WriteOptions CommandContext::MakeWriteOptions() const {
  v1::WriteOptions options;
  options.set_reason(reason);
  options.set_return_timeline(shows_timeline);
  options.set_validate_only(dry_run);
  if (waits_for_brokers) {
    options.set_wait(v1::WAIT_APPLIED_BY_ALL);
    // The call's own deadline ends the wait in time to hear of it.
    options.mutable_wait_timeout()->set_seconds(kMaxWaitSeconds);
  }
  return options;
}

ExitCode CommandContext::ReportPropagation(const v1::ResponseHeader& header) const {
  if (!json()) {
    for (const v1::WriteStep& step : header.timeline()) {
      out << fmt::format("{:>10}  {}\n", StepTime(step), StepText(step));
    }
  }
  if (!header.has_propagation()) {
    return ExitCode::kOk;
  }
  using Status = v1::Propagation::BrokerStatus;
  const v1::Propagation& propagation = header.propagation();
  const int64_t end = propagation.position().offset();
  int applied = 0;
  for (const Status& broker : propagation.brokers()) {
    switch (broker.state()) {
      case Status::STATE_APPLIED:
        ++applied;
        break;
      case Status::STATE_PENDING:
        err << Format("broker {} has not applied it yet: is at {} of {}\n", broker.broker_id(),
                      CountText(broker.applied_offset()), end);
        break;
      case Status::STATE_REJECTED:
        err << Format("broker {} rejects it: {}\n", broker.broker_id(), broker.message());
        break;
      default:
        err << Format("broker {} is fenced and was not waited for\n", broker.broker_id());
    }
  }
  const bool is_reached = propagation.outcome() == v1::Propagation::OUTCOME_APPLIED;
  if (!json()) {
    out << Format("committed at {}, applied by {} of {} brokers\n", end, applied,
                  propagation.brokers_size());
  }
  if (is_reached) {
    return ExitCode::kOk;
  }
  err << "the write is committed, even if brokers have not applied it; see `kvorumctl broker "
         "lag`\n";
  return propagation.outcome() == v1::Propagation::OUTCOME_NOT_REACHABLE ? ExitCode::kFailed
                                                                         : ExitCode::kTimedOut;
}

ExitCode CommandContext::PrintJson(const google::protobuf::Message& message) const {
  out << ToJson(message, /*on_one_line=*/false);
  return ExitCode::kOk;
}

void CommandContext::SayIfCut(const v1::PageResponse& page) const {
  if (!page.next_page_token().empty()) {
    err << "note: the list is truncated; use a higher --limit to see more\n";
  }
}

bool CommandContext::Confirm(const std::string& what, bool is_sure, bool script_needs_yes) const {
  err << "note: " << PlainText(what) << "\n";
  if (is_sure || &err != &std::cerr || ::isatty(STDIN_FILENO) == 0 ||
      ::isatty(STDERR_FILENO) == 0) {
    if (!is_sure && script_needs_yes) {
      err << "error: nothing was changed; add --yes to confirm\n";
      return false;
    }
    return true;
  }
  err << "Continue? [y/N] " << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  if (answer.starts_with('y') || answer.starts_with('Y')) {
    return true;
  }
  err << "nothing was changed\n";
  return false;
}

milliseconds ParseDuration(const std::string& text) {
  constexpr milliseconds kMax = std::chrono::hours(24);
  const milliseconds duration(ParseMillis(text, /*may_lack_unit=*/false).value.value_or(0));
  return duration <= kMax ? duration : milliseconds(0);
}

std::pair<std::string, std::string> SplitPair(const std::string& text) {
  const size_t at = std::min(text.find('='), text.size());
  return {text.substr(0, at), text.substr(std::min(at + 1, text.size()))};
}

std::string ValidatePair(const std::string& text) {
  const size_t at = text.find('=');
  return at != std::string::npos && at > 0 ? std::string()
                                           : fmt::format("{} is not KEY=VALUE", text);
}

CLI::Option* AddDryRunFlag(CLI::App& command, CommandContext& context) {
  return command.add_flag("--dry-run,--validate-only", context.dry_run,
                          "Validate the request and show its effect without changing anything");
}

void DefineCommands(CLI::App& app, CommandContext& context) {
  app.name("kvorumctl");
  app.description("Manage a Kvorum cluster");
  AddGlobalOptions(app, context);
  AddTlsOptions(app, context.tls);
  for (const Noun& noun : kNouns) {
    noun.add_verbs(app, context);
  }
  AddVersion(app, context);
  InstallHelp(app, KvorumctlManual());
}

ExitCode RunCli(const std::vector<std::string>& args, std::ostream& out, std::ostream& err,
                const BackupInspector* backups) {
  CommandContext context{out, err, backups};
  CLI::App app;
  DefineCommands(app, context);
  if (args.size() >= 2 && args[0] == kCompleteCommand) {
    PrintCompletions(app, args[1], args.size() > 2 ? std::optional(args[2]) : std::nullopt, out);
    return ExitCode::kOk;
  }
  ReadVariablesAsMeant(app);
  ReadNumbersAsWritten(app);
  try {
    ParseWords(app, args);
  } catch (const CLI::ParseError& error) {
    return PrintParseResult(app, error, out, err) ? CheckWritten(out, err, ExitCode::kOk)
                                                  : ExitCode::kUsage;
  }
  if (const std::string fault = ApplyNamedContext(app, context); !fault.empty()) {
    return context.Refuse(fault);
  }
  if (context.waits_until_finished && !CanWaitUntilFinished(PathPrefixOf(InnermostParsed(app)))) {
    return context.Refuse(
        "--wait finished applies only to partition reassign and reassignments, balance, broker "
        "remove and can-stop, and topic set-replicas");
  }
  NoteTypedFlags(app, context);
  return CheckWritten(out, err, RunAction(context));
}

}  // namespace kvorum::client::cli
