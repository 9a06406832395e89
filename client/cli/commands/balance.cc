#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <climits>
#include <cmath>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/balance/status_text.h"
#include "client/cli/cli.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

using v1::BalanceChange;
using v1::BalanceStatus;

constexpr std::chrono::milliseconds kBalancePollInterval{500};
constexpr int kMaxPollsForSizes = 14;  // longer than the controller waits for a broker

struct BalanceArgs {
  BalanceChange::Action action = BalanceChange::ACTION_UNSPECIFIED;
  std::vector<int32_t> brokers;
  std::string topic;
  int32_t factor = 0;
  bool by_count = false;
  bool accepts_write_pause = false;
  std::string rate;
  std::string heal_after;
  std::string on_new_broker;
  int32_t disk_limit = 0;
  std::optional<std::string> excluded_topics;
};

// Returns the status. The controller reads the sizes of Kafka brokers only on demand, so this waits
// some seconds for them.
Result<v1::DescribeBalanceResponse> DescribeWithSizes(const CommandContext& context,
                                                      const v1::DescribeBalanceRequest& request) {
  for (int polls = 0;; ++polls) {
    Result<v1::DescribeBalanceResponse> answer = context.client->DescribeBalance(request);
    if (!answer.ok() || !answer->status().awaits_sizes() || polls == kMaxPollsForSizes) {
      return answer;
    }
    context.endpoints->Pause(std::chrono::steady_clock::now() + kBalancePollInterval);
  }
}

// Shows the progress on standard error, in place on a terminal and otherwise as lines.
class BalanceProgress {
 public:
  explicit BalanceProgress(std::ostream& err)
      : err_(err), is_terminal_(&err == &std::cerr && ::isatty(STDERR_FILENO) != 0) {}

  void Show(const BalanceStatus& status) {
    std::vector<std::string> problems(status.problems().begin(), status.problems().end());
    if (status.state() == BalanceStatus::STATE_PAUSED) {
      problems.emplace_back("Balancing is paused; run 'kvorumctl balance resume'.");
    }
    if (!problems.empty()) {
      problems.insert(problems.end(), status.notes().begin(), status.notes().end());
    }
    for (const std::string& problem : problems) {
      if (!status.awaits_sizes() && shown_problems_.insert(problem).second) {
        EndLine();
        err_ << "waiting: " << PlainText(problem) << "\n";
      }
    }
    most_bytes_ = std::max(most_bytes_, status.remaining_bytes());
    most_moves_ = std::max(most_moves_, status.remaining_moves());
    const double left = most_bytes_ > 0 ? Fraction(status.remaining_bytes(), most_bytes_)
                                        : Fraction(status.remaining_moves(), most_moves_);
    constexpr int kWidth = 20;
    const std::string line =
        fmt::format("[{:.<{}}] {:3.0f}%  remaining: {}",
                    std::string(static_cast<size_t>((1 - left) * kWidth), '#'), kWidth,
                    std::floor(100 * (1 - left)), RemainingText(status));
    if (most_moves_ > 0 && std::exchange(line_, line) != line) {
      err_ << (is_terminal_ ? "\r" + line + "\033[K" : line + "\n") << std::flush;
    }
  }

  void EndLine() {
    if (is_terminal_ && !std::exchange(line_, "").empty()) {
      err_ << "\n";
    }
  }

 private:
  static double Fraction(int64_t part, int64_t whole) {
    return static_cast<double>(std::max<int64_t>(part, 0)) /
           static_cast<double>(std::max<int64_t>(whole, 1));
  }

  std::ostream& err_;
  const bool is_terminal_;
  std::set<std::string> shown_problems_;
  std::string line_;
  int64_t most_bytes_ = 0;
  int64_t most_moves_ = 0;
};

// Reports the outcome of the operation that a command has waited for.
ExitCode ReportOutcome(const CommandContext& context, const v1::BalanceOutcome& outcome) {
  if (outcome.result() == v1::BalanceOutcome::RESULT_CANCELLED) {
    return context.Refuse("the operation was cancelled", ExitCode::kConflict);
  }
  for (const std::string& reason : outcome.reasons()) {
    context.err << "missed: " << PlainText(reason) << "\n";
  }
  if (outcome.exceeds_disk_limit()) {
    return context.Refuse("the rebalance has ended with a disk over the limit",
                          ExitCode::kConflict);
  }
  context.err << (outcome.reasons().empty() ? "finished\n"
                                            : "finished with the best possible result\n");
  return ExitCode::kOk;
}

// The outcome can be that of a later goal, or be missing, so this also checks the result itself.
ExitCode CheckGoalReached(const CommandContext& context, const BalanceChange& change,
                          const BalanceStatus& status) {
  const auto& removed = change.remove_brokers().broker_ids();
  bool is_reached =
      std::none_of(status.brokers().begin(), status.brokers().end(), [&](const auto& broker) {
        return broker.current().replicas() > 0 &&
               std::find(removed.begin(), removed.end(), broker.broker_id()) != removed.end();
      });
  if (change.has_set_replicas()) {
    v1::DescribePartitionsRequest request;
    request.mutable_topic()->set_name(change.set_replicas().topic());
    const auto answer = ListPartitions(context, request, INT_MAX);
    if (!answer.ok()) {
      return context.Fail(answer.error());
    }
    is_reached = std::all_of(
        answer->partitions().begin(), answer->partitions().end(), [&](const auto& item) {
          return item.partition().replicas_size() == change.set_replicas().replication_factor();
        });
  }
  if (!is_reached) {
    return context.Refuse("the operation was cancelled or replaced", ExitCode::kConflict);
  }
  // A cancellation of the remaining work does not undo a result that has just been checked.
  const bool is_checked = change.has_remove_brokers() || change.has_set_replicas();
  return ReportOutcome(context, is_checked ? v1::BalanceOutcome() : status.outcome());
}

ExitCode AwaitBalance(const CommandContext& context, const BalanceChange& change) {
  constexpr const char* kHowToWaitAgain =
      "balancing continues; wait again with 'kvorumctl balance status --wait finished'";
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  const bool only_stops = change.action() == BalanceChange::ACTION_CANCEL ||
                          change.action() == BalanceChange::ACTION_PAUSE;
  // Other commands ignore the outcome of an operation that had ended before they began to wait.
  bool has_operation = change.has_remove_brokers() || change.has_set_replicas() ||
                       change.action() == BalanceChange::ACTION_REBALANCE;
  context.out.flush();
  for (BalanceProgress progress(context.err);;) {
    const auto answer = context.client->DescribeBalance({});
    if (!answer.ok()) {
      progress.EndLine();
      PrintError(context.err, answer.error(), kHowToWaitAgain);
      return ExitCodeFor(answer.error());
    }
    const BalanceStatus& status = answer->status();
    has_operation =
        has_operation || status.outcome().result() == v1::BalanceOutcome::RESULT_PENDING;
    if (status.outcome().result() != v1::BalanceOutcome::RESULT_CANCELLED) {  // that is not 100%
      progress.Show(status);
    }
    if (status.state() == BalanceStatus::STATE_IDLE ||
        (only_stops && status.state() != BalanceStatus::STATE_RUNNING &&
         status.running().empty())) {
      progress.EndLine();
      return only_stops || !has_operation ? ReportOutcome(context, {})
                                          : CheckGoalReached(context, change, status);
    }
    const auto now = std::chrono::steady_clock::now();
    if (context.has_timeout_flag && now >= deadline) {
      progress.EndLine();
      return context.Refuse(
          Format("not finished after {}; {}", context.timeout_text, kHowToWaitAgain),
          ExitCode::kTimedOut);
    }
    context.endpoints->Pause(now + kBalancePollInterval);
  }
}

ExitCode ShowBalance(const CommandContext& context, const v1::DescribeBalanceRequest& request) {
  const auto answer = DescribeWithSizes(context, request);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    return context.PrintJson(*answer);
  }
  PrintBalanceStatus(answer->status(), request.has_preview(), context.out);
  return ExitCode::kOk;
}

ExitCode ShowBalanceStatus(const CommandContext& context, const BalanceArgs& /*args*/) {
  const ExitCode code = ShowBalance(context, {});
  return code == ExitCode::kOk && context.waits_until_finished ? AwaitBalance(context, {}) : code;
}

ExitCode SendBalanceChange(const CommandContext& context, const BalanceChange& change,
                           const std::string& done) {
  v1::AlterBalanceRequest request;
  *request.mutable_change() = change;
  *request.mutable_options() = context.MakeWriteOptions();
  const ExitCode code = FinishWrite(context, context.client->AlterBalance(request), done);
  return code == ExitCode::kOk && context.waits_until_finished ? AwaitBalance(context, change)
                                                               : code;
}

ExitCode SendGoal(const CommandContext& context, const BalanceArgs& args, BalanceChange change,
                  const std::string& done) {
  change.mutable_consent()->set_by_count(args.by_count);
  change.mutable_consent()->set_accept_write_pause(args.accepts_write_pause);
  v1::DescribeBalanceRequest preview;
  *preview.mutable_preview() = change;
  if (context.dry_run) {
    return ShowBalance(context, preview);
  }
  // With the sizes, the controller can refuse a goal that does not fit. The write reports errors.
  const auto answer = DescribeWithSizes(context, preview);
  for (int i = 0;
       answer.ok() && !context.waits_until_finished && i < answer->status().problems_size(); ++i) {
    context.err << "warning: " << PlainText(answer->status().problems(i)) << "\n";
  }
  if (answer.ok() && answer->status().state() == BalanceStatus::STATE_PAUSED) {
    context.err << "warning: nothing moves until 'kvorumctl balance resume'\n";
  }
  return SendBalanceChange(context, change, done);
}

ExitCode RemoveBrokers(const CommandContext& context, const BalanceArgs& args) {
  BalanceChange change;
  change.mutable_remove_brokers()->mutable_broker_ids()->Add(args.brokers.begin(),
                                                             args.brokers.end());
  return SendGoal(
      context, args, change,
      "moving all replicas off broker " + IdsText(change.remove_brokers().broker_ids()));
}

ExitCode SetReplicaCount(const CommandContext& context, const BalanceArgs& args) {
  BalanceChange change;
  change.mutable_set_replicas()->set_topic(args.topic);
  change.mutable_set_replicas()->set_replication_factor(args.factor);
  return SendGoal(context, args, change,
                  Format("changing topic {} to {} replicas", args.topic, args.factor));
}

ExitCode RunBalanceAction(const CommandContext& context, const BalanceArgs& args) {
  BalanceChange change;
  change.set_action(args.action);
  switch (args.action) {
    case BalanceChange::ACTION_PAUSE:
      return SendBalanceChange(context, change, "paused balancing; running moves continue");
    case BalanceChange::ACTION_RESUME:
      return SendBalanceChange(context, change, "resumed balancing");
    case BalanceChange::ACTION_CANCEL:
      return SendBalanceChange(context, change, "cancelled all goals and running moves");
    default:
      return SendGoal(context, args, change, "started a rebalance");
  }
}

// Names what would keep new settings from working. The write reports errors.
void WarnAboutSettings(const CommandContext& context, const BalanceChange& change) {
  v1::DescribeBalanceRequest preview;
  *preview.mutable_preview() = change;
  const auto answer = DescribeWithSizes(context, preview);
  if (!answer.ok()) {
    return;
  }
  for (const std::string& problem : answer->status().problems()) {
    context.err << "warning: " << PlainText(problem) << "\n";
  }
  for (const std::string& note : answer->status().notes()) {
    context.err << "note: " << PlainText(note) << "\n";
  }
}

ExitCode SetBalanceSettings(const CommandContext& context, const BalanceArgs& args) {
  BalanceChange change;
  v1::BalanceSettings& settings = *change.mutable_settings();
  if (!args.rate.empty()) {
    const std::optional<int64_t> rate = ParseRate(args.rate);
    if (!rate.has_value()) {
      return context.Refuse("--rate must be a rate such as 100MB/s or 64MiB/s");
    }
    settings.set_rate_bytes_per_second(*rate);
  }
  if (!args.heal_after.empty()) {
    const std::optional<int64_t> delay =
        ParseSwitch(args.heal_after) == false ? 0 : ParseMillis(args.heal_after, false).value;
    if (!delay.has_value()) {
      return context.Refuse("--heal-after must be a duration such as 30m, or off");
    }
    settings.set_heal_after_ms(*delay);
  }
  if (!args.on_new_broker.empty()) {
    const std::optional<bool> is_on = ParseSwitch(args.on_new_broker);
    if (!is_on.has_value()) {
      return context.Refuse("--on-new-broker must be on or off");
    }
    settings.set_on_new_broker(*is_on);
  }
  if (args.disk_limit != 0) {
    settings.set_disk_limit_percent(args.disk_limit);
  }
  if (args.excluded_topics.has_value()) {
    const std::vector<std::string> patterns = SplitList(*args.excluded_topics);
    settings.mutable_excluded_topics()->mutable_patterns()->Add(patterns.begin(), patterns.end());
  }
  if (settings.ByteSizeLong() == 0) {
    return context.Refuse(
        "give --rate, --heal-after, --on-new-broker, --disk-limit or --exclude-topics");
  }
  if (settings.heal_after_ms() > 0 || settings.has_excluded_topics()) {
    WarnAboutSettings(context, change);
  }
  return SendBalanceChange(context, change, "changed the balancing settings");
}

void AddGoalFlags(CLI::App& command, CommandContext& context, BalanceArgs& args) {
  command.add_flag("--by-count", args.by_count,
                   "Place replicas by their number, even on brokers whose free space is unknown");
  command.add_flag("--accept-write-pause", args.accepts_write_pause,
                   "Also move partitions with fewer replicas than min.insync.replicas, which "
                   "refuse acks=all during the copy");
  AddDryRunFlag(command, context);
}

void AddBalanceSetCommand(CLI::App& balance, CommandContext& context) {
  const auto args = std::make_shared<BalanceArgs>();
  CLI::App* set = AddVerb(balance, context, "set", "Change the settings of balancing",
                          SetBalanceSettings, args);
  set->add_option("--rate", args->rate,
                  "Limit the copying to and from each broker, for example 100MB/s");
  set->add_option("--heal-after", args->heal_after,
                  "Replace the replicas of a broker that has been down this long, or off");
  set->add_option("--on-new-broker", args->on_new_broker,
                  "Rebalance after a new broker has joined: on or off");
  set->add_option("--disk-limit", args->disk_limit, "Fill no disk beyond this percentage")
      ->check(AtLeast(1, 90));
  set->add_option_function<std::string>(
      "--exclude-topics", [args](const std::string& list) { args->excluded_topics = list; },
      "Keep rebalances away from the topics that match these patterns with * and ?, or '' for "
      "none");
}

}  // namespace

void AddBalanceCommands(CLI::App& app, CommandContext& context) {
  CLI::App* balance = app.add_subcommand("balance", "Rebalance replicas, and control their moves");
  balance->require_subcommand(1);
  const auto args = std::make_shared<BalanceArgs>();
  AddVerb(*balance, context, "status", "Show the goals, moves, problems and each broker's load",
          ShowBalanceStatus, args);
  const auto add_action = [&](const char* name, const char* help, BalanceChange::Action action) {
    const auto own = std::make_shared<BalanceArgs>();
    own->action = action;
    CLI::App* command = AddVerb(*balance, context, name, help, RunBalanceAction, own);
    if (action == BalanceChange::ACTION_REBALANCE) {
      AddGoalFlags(*command, context, *own);
    }
  };
  add_action("run", "Even out racks, topics, bytes and leaders, and relieve full disks",
             BalanceChange::ACTION_REBALANCE);
  AddBalanceSetCommand(*balance, context);
  add_action("pause", "Start no further moves", BalanceChange::ACTION_PAUSE);
  add_action("resume", "Continue after a pause, a restore or a recovery",
             BalanceChange::ACTION_RESUME);
  add_action("cancel", "Drop all goals and revert the running moves", BalanceChange::ACTION_CANCEL);

  CLI::App* remove =
      AddVerb(*app.get_subcommand("broker"), context, "remove",
              "Move all replicas off brokers, and give them no new ones", RemoveBrokers, args);
  remove->add_option("ID", args->brokers, "Specify the broker ids")
      ->required()
      ->delimiter(',')
      ->check(AtLeast(0));
  AddGoalFlags(*remove, context, *args);

  CLI::App* replicas = AddVerb(*app.get_subcommand("topic"), context, "set-replicas",
                               "Change the replication factor of a topic", SetReplicaCount, args);
  replicas->add_option("TOPIC", args->topic, "Specify the topic")->required();
  replicas->add_option("FACTOR", args->factor, "Specify the number of replicas")
      ->required()
      ->check(AtLeast(1, 63));
  AddGoalFlags(*replicas, context, *args);
}

}  // namespace kvorum::client::cli
