#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "client/cli/cli.h"

namespace kvorum::client::cli {
namespace {

using StopAnswer = v1::CheckStopResponse;

struct CanStopArgs {
  std::vector<int32_t> brokers;
  bool plans = false;
  bool accepts_outage = false;
};

void PrintPartitionsAtRisk(const StopAnswer& answer, std::ostream& out) {
  out << (answer.verdict() == StopAnswer::VERDICT_WAIT
              ? fmt::format("wait: {} partitions need other replicas to be in sync and undrained\n",
                            answer.partition_count())
              : fmt::format("never without harm: {} partitions are at risk. Stop fewer brokers at "
                            "once, add replicas, or pass --accept-outage\n",
                            answer.partition_count()));
  Table table({"TOPIC", ">PARTITION", "REPLICAS", "ISR-AFTER", ">MIN-ISR", "ANSWER"});
  for (const StopAnswer::Partition& partition : answer.partitions()) {
    table.Add({partition.topic(), CountText(partition.partition_index()),
               IdsText(partition.replicas()), IdsText(partition.remaining_isr()),
               CountText(partition.min_isr()),
               partition.verdict() == StopAnswer::VERDICT_WAIT ? "wait" : "never"});
  }
  table.Print(out);
}

// With --wait finished, repeats the check until the answer is not "wait" or --timeout has passed.
Result<StopAnswer> AwaitStopAnswer(const CommandContext& context,
                                   const v1::CheckStopRequest& request) {
  constexpr std::chrono::milliseconds kInterval{500};
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  for (bool is_first = true;; is_first = false) {
    Result<StopAnswer> answer = context.client->CheckStop(request);
    const auto now = std::chrono::steady_clock::now();
    if (!context.waits_until_finished || !answer.ok() ||
        answer->verdict() != StopAnswer::VERDICT_WAIT ||
        (context.has_timeout_flag && now >= deadline)) {
      return answer;
    }
    if (is_first) {
      context.err << fmt::format("waiting for other replicas of {} partitions\n",
                                 answer->partition_count());
    }
    context.endpoints->Pause(now + kInterval);
  }
}

ExitCode CanStop(const CommandContext& context, const CanStopArgs& args) {
  if (args.brokers.empty() && !args.plans) {
    return context.Refuse("name the brokers, or pass --plan");
  }
  v1::CheckStopRequest request;
  request.mutable_broker_ids()->Add(args.brokers.begin(), args.brokers.end());
  request.set_accept_outage(args.accepts_outage);
  const Result<StopAnswer> answer = AwaitStopAnswer(context, request);
  if (!answer.ok()) {
    const ExitCode code = context.Fail(answer.error());
    // Scripts retry on code 4, which would not help here.
    return code == ExitCode::kConflict ? ExitCode::kFailed : code;
  }
  const bool is_safe = answer->verdict() == StopAnswer::VERDICT_YES;
  if (context.json()) {
    context.PrintJson(*answer);
  } else if (!is_safe) {
    PrintPartitionsAtRisk(*answer, args.plans ? context.err : context.out);
  } else if (args.plans) {
    for (const StopAnswer::Batch& batch : answer->batches()) {
      context.out << fmt::format("{}\n", fmt::join(batch.broker_ids(), " "));
    }
  } else {
    context.out << Format("yes: broker {} can stop now\n", IdsText(request.broker_ids()));
  }
  if (is_safe) {
    return ExitCode::kOk;
  }
  if (answer->verdict() != StopAnswer::VERDICT_WAIT) {
    return ExitCode::kFailed;
  }
  return context.waits_until_finished ? ExitCode::kTimedOut : ExitCode::kConflict;
}

}  // namespace

void AddCanStopCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<CanStopArgs>();
  CLI::App* command = AddVerb(*app.get_subcommand("broker"), context, "can-stop",
                              "Check whether brokers can stop together. Exit with code 4 if that "
                              "is not safe yet, and with code 1 if it never will be. With --wait "
                              "finished, wait until it is safe",
                              CanStop, args);
  command->add_option("ID", args->brokers, "Specify the broker ids")
      ->delimiter(',')
      ->check(AtLeast(0));
  command->add_flag("--plan", args->plans, "Print the batches of a rolling restart, one per line")
      ->excludes("ID");
  command->add_flag("--accept-outage", args->accepts_outage,
                    "Accept an outage of partitions with no more replicas than their minimum ISR");
}

}  // namespace kvorum::client::cli
