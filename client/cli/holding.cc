#include "client/cli/holding.h"

#include <unistd.h>

#include <array>
#include <climits>
#include <optional>

#include "client/cli/supervised_process.h"

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kHoldTurn{50};  // the session polling interval
// The exit codes that shells use.
constexpr ExitCode kCommandNotRunnable{126};
constexpr ExitCode kCommandNotFound{127};

ExitCode ReportLoss(const CommandContext& context, const Holding& holding, const char* sequel) {
  context.err << Format(
      "error: {} is lost{}: the session was not renewed in time, or another client closed it\n",
      holding.what, sequel);
  return ExitCode::kTimedOut;
}

ExitCode RunWhileValid(const CommandContext& context, const HoldArgs& args, const Holding& holding,
                       CaughtSignals& signals) {
  SupervisedProcess command(ParseDuration(args.ttl) / 10);
  if (const std::error_code error =
          command.Start(args.command, holding.variables, holding.session.valid_until())) {
    context.err << Format("error: {} cannot be run: {}\n", args.command.front(), error.message());
    return error == std::errc::no_such_file_or_directory ? kCommandNotFound : kCommandNotRunnable;
  }
  std::optional<int> code;
  bool got_interrupt = false;
  while (!(code = command.Poll()).has_value()) {
    if (const int signal = signals.Wait(kHoldTurn); signal != 0) {
      got_interrupt = got_interrupt || signal == SIGINT;
      command.Signal(signal);
    }
    command.SetDeadline(holding.session.valid_until());
  }
  if (*code == 128 + SIGINT && (got_interrupt || command.WasInterruptedOnTerminal())) {
    DeferInterrupt(/*to_group=*/!got_interrupt);
  }
  return command.WasCutShort() ? ReportLoss(context, holding, ", and the command was ended")
                               : ExitCode{*code};
}

}  // namespace

void AddTtlOption(CLI::App& verb, HoldArgs& args) {
  verb.add_option("--ttl", args.ttl,
                  "Keep the session for this long after its last renewal, 1s to 1h")
      ->check([](const std::string& text) {
        const std::chrono::milliseconds ttl = ParseDuration(text);
        return ttl >= std::chrono::seconds(1) && ttl <= std::chrono::hours(1)
                   ? std::string()
                   : Format("{} is not a number with its unit, 1s to 1h", text);
      })
      ->capture_default_str();
}

CLI::Option* AddCommandWords(CLI::App& verb, HoldArgs& args) {
  // CLI11 splits an argument such as "[a,b]" if the option allows extra arguments. To avoid that,
  // this option expects more arguments than there can be, and accepts fewer.
  constexpr int kMoreThanAny = 1 << 24;
  return verb
      .add_option("COMMAND", args.command, "Run this program and its arguments, given after --")
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->expected(kMoreThanAny, -1)
      ->allow_extra_args(false);
}

std::string ThisProcessName() {
  std::array<char, HOST_NAME_MAX + 1> host{};
  ::gethostname(host.data(), HOST_NAME_MAX);
  return Format("{}:{}", std::string(host.data()), ::getpid());
}

SessionOptions SessionOptionsOf(const HoldArgs& args, const std::string& verb) {
  return {.ttl = ParseDuration(args.ttl),
          .description = Format("kvorumctl {} at {}", verb, ThisProcessName())};
}

ExitCode Hold(const CommandContext& context, const HoldArgs& args, Holding holding,
              CaughtSignals& signals) {
  if (!args.command.empty() && holding.session.IsValid()) {
    holding.variables.insert(context.child_variables.begin(), context.child_variables.end());
    holding.variables["KVORUM_SESSION_ID"] = holding.session.id();
    return RunWhileValid(context, args, holding, signals);
  }
  while (holding.session.IsValid()) {
    if (signals.Wait(kHoldTurn) != 0) {
      return ExitCode::kOk;
    }
  }
  return ReportLoss(context, holding, "");
}

}  // namespace kvorum::client::cli
