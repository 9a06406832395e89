// `kvorumctl broker check` reports how a broker behaved under `kvorumd dev --trouble`. See
// docs/development/fault-injection.md.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <functional>
#include <optional>
#include <string_view>

#include "client/cli/broker_write_check.h"
#include "client/cli/caught_signals.h"
#include "client/cli/cli.h"
#include "client/cli/supervised_process.h"
#include "client/retry.h"
#include "kvorum/dev/v1/trouble.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

using dev::v1::CheckBrokerRequest;
using dev::v1::CheckBrokerResponse;
using dev::v1::CheckedPoint;

struct BrokerCheckArgs {
  int32_t id = 0;
  std::string limit;  // --for
  std::string write_command;
  std::vector<std::string> command;
};

size_t CountVerdicts(const CheckBrokerResponse& report, CheckedPoint::Verdict verdict) {
  return std::count_if(report.points().begin(), report.points().end(),
                       [verdict](const CheckedPoint& point) { return point.verdict() == verdict; });
}

// Returns the names of the required checks that have not been exercised.
std::vector<std::string> OpenPoints(const CheckBrokerResponse& report) {
  std::vector<std::string> names;
  for (const CheckedPoint& point : report.points()) {
    if (point.verdict() == CheckedPoint::VERDICT_NOT_EXERCISED && !point.is_optional()) {
      names.push_back(point.name());
    }
  }
  return names;
}

bool HasFailed(const CheckBrokerResponse& report) {
  return CountVerdicts(report, CheckedPoint::VERDICT_FAILED) > 0;
}

bool HasPassed(const CheckBrokerResponse& report, std::string_view name) {
  return std::ranges::any_of(report.points(), [name](const CheckedPoint& point) {
    return point.name() == name && point.verdict() == CheckedPoint::VERDICT_PASSED;
  });
}

bool IsDecided(const CheckBrokerResponse& report) {
  return report.has_ended() || HasFailed(report);
}

bool HasOnlyToLeave(const CheckBrokerResponse& report) {
  return report.round_count() > 0 && OpenPoints(report) == std::vector<std::string>{"leaves"};
}

std::string VerdictWords(const CheckedPoint& point) {
  if (point.verdict() == CheckedPoint::VERDICT_NOT_EXERCISED) {
    return point.is_optional() ? "not exercised (optional)" : "not exercised";
  }
  return point.verdict() == CheckedPoint::VERDICT_PASSED ? "passed" : "FAILED";
}

ExitCode PrintPoints(const CommandContext& context, const CheckBrokerResponse& report) {
  const size_t failed = CountVerdicts(report, CheckedPoint::VERDICT_FAILED);
  if (context.json()) {
    context.PrintJson(report);
  } else {
    Table table({"POINT", "VERDICT", ">PASSES", "DETAIL"});
    for (const CheckedPoint& point : report.points()) {
      table.Add({point.name(), VerdictWords(point), CountText(point.pass_count()), point.detail()});
    }
    table.Print(context.out);
    context.out << Format("broker {}, seed {}: {} passed, {} failed, {} not exercised\n",
                          report.broker_id(), report.seed(),
                          CountVerdicts(report, CheckedPoint::VERDICT_PASSED), failed,
                          CountVerdicts(report, CheckedPoint::VERDICT_NOT_EXERCISED));
  }
  const std::vector<std::string> open = OpenPoints(report);
  if (failed > 0 || open.empty()) {
    return failed > 0 ? ExitCode::kFailed : ExitCode::kOk;
  }
  context.err << Format("note: no verdict on {}; {}\n", fmt::format("{}", fmt::join(open, ", ")),
                        HasOnlyToLeave(report) && !report.has_ended()
                            ? "stop the broker gracefully and run this command again"
                            : "the broker must identify itself in its subscription, run through a "
                              "full round of fault injection (see --for), and shut down");
  return ExitCode::kTimedOut;
}

// One run of `broker check`. Use from one thread.
class BrokerCheckRun {
 public:
  using Report = Result<CheckBrokerResponse>;

  BrokerCheckRun(const CommandContext& context, const BrokerCheckArgs& args)
      : context_(context), args_(args) {}

  // Returns the report for a broker that was started separately.
  Report Observe() {
    bool has_told = false;
    return AskUntil(CheckBrokerRequest::NOTICE_UNSPECIFIED, ParseDuration(args_.limit),
                    [&](const CheckBrokerResponse& report) {
                      if (IsDecided(report)) {
                        return true;
                      }
                      if (HasOnlyToLeave(report) && !std::exchange(has_told, true)) {
                        context_.err
                            << "all other checks have passed; now stop the broker gracefully\n";
                      }
                      return false;
                    });
  }

  // Runs three processes of the broker, and ends at the first failure. The first process stops
  // gracefully, the second is killed, and the third gets the writes and an unknown record.
  Report Conduct() {
    Report report = RunThroughFaults();
    if (!MayContinue(report) || !OpenPoints(*report).empty()) {
      return report;
    }
    context_.err << "restarting the broker after a graceful stop\n";
    report = Restart();
    if (MayContinue(report) && !HasExited()) {
      context_.err << "restarting the broker after SIGKILL\n";
      broker_.reset();
      report = Restart();
    }
    if (MayContinue(report) && !HasExited() && !args_.write_command.empty()) {
      context_.err << "writing to the broker while its follower does not replicate\n";
      report = writes_.Run();
    }
    if (MayContinue(report) && !HasExited()) {
      context_.err << "sending the broker a record of an unknown type, at which it may exit\n";
      report = SendUnknownRecord();
    }
    return Finish(report);
  }

  const BrokerWriteCheck& writes() const { return writes_; }

 private:
  using Steady = std::chrono::steady_clock;

  static constexpr std::chrono::milliseconds kBetweenQuestions{250};
  static constexpr std::chrono::minutes kDefaultLimit{3};
  static constexpr std::chrono::seconds kStopLimit{30};

  bool MayContinue(const Report& report) const {
    return report.ok() && !HasFailed(*report) && !writes_.has_failed() && !is_interrupted_;
  }

  // Starts the broker, runs it through fault injection, and stops it while no fault is active.
  Report RunThroughFaults() {
    if (Report report = Launch(CheckBrokerRequest::NOTICE_STARTING); !report.ok()) {
      return report;
    }
    context_.err << Format(
        "broker {} is started; a round of fault injection takes about half a minute\n", args_.id);
    Report report = AskUntil(CheckBrokerRequest::NOTICE_UNSPECIFIED,
                             args_.limit.empty() ? kDefaultLimit : ParseDuration(args_.limit),
                             [this](const auto& seen) {
                               return HasExited() || IsDecided(seen) || HasOnlyToLeave(seen);
                             });
    if (report.ok()) {
      report = AskUntil(CheckBrokerRequest::NOTICE_STOPPING, kStopLimit,
                        [this](const auto& seen) { return HasExited() || seen.is_calm(); });
    }
    return Finish(report);
  }

  // Starts the next process, and waits until it is active.
  Report Restart() {
    const Report report = Launch(CheckBrokerRequest::NOTICE_RESTARTING);
    return report.ok() ? AwaitWithoutFaults(&CheckBrokerResponse::is_calm) : report;
  }

  // Checks that the broker rejects an unknown record, and repeats that to a new leader.
  Report SendUnknownRecord() {
    if (Report report = Ask(CheckBrokerRequest::NOTICE_UNKNOWN_RECORD); !report.ok()) {
      return report;
    }
    may_exit_ = true;
    v1::PutEntryRequest put;
    put.set_namespace_("kvorum-trouble");
    put.set_key("small");
    const auto written = context_.client->PutEntry(put);
    if (!written.ok()) {
      return written.error();
    }
    Report report =
        AwaitWithoutFaults([](const auto& seen) { return HasPassed(seen, "unknown-record"); });
    if (!report.ok() || IsDecided(*report) || HasExited()) {
      return report;
    }
    MoveLeadership();
    return AskUntil(CheckBrokerRequest::NOTICE_STOPPING, kStopLimit, [this](const auto& seen) {
      return HasExited() || IsDecided(seen) || HasPassed(seen, "repeats-rejection");
    });
  }

  // A fault or another check can interrupt a transfer. If all fail, the point is not exercised.
  void MoveLeadership() const {
    constexpr int kAttempts = 5;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      const auto quorum = context_.client->DescribeQuorum({});
      v1::TransferLeadershipRequest transfer;
      transfer.set_node_id(quorum.ok() && quorum->header().leader_id() == 1 ? 2 : 1);
      if (quorum.ok() && context_.client->TransferLeadership(transfer).ok()) {
        return;
      }
    }
  }

  Report AwaitWithoutFaults(const std::function<bool(const CheckBrokerResponse&)>& is_enough) {
    return AskUntil(CheckBrokerRequest::NOTICE_STOPPING, kDefaultLimit, [&](const auto& seen) {
      return HasExited() || IsDecided(seen) || is_enough(seen);
    });
  }

  Report Launch(CheckBrokerRequest::Notice notice) {
    Report report = Ask(notice);
    if (const std::error_code error = report.ok() ? StartBroker() : std::error_code()) {
      broker_.reset();
      Ask(CheckBrokerRequest::NOTICE_ENDED);
      return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                        Format("cannot run {}: {}", args_.command.front(), error.message()));
    }
    return report;
  }

  // Stops the broker, and returns the final report unless `last` is an error.
  Report Finish(const Report& last) {
    if (broker_.has_value()) {
      StopBroker();
      broker_.reset();
    }
    return last.ok() ? Ask(CheckBrokerRequest::NOTICE_ENDED) : last;
  }

  // Sends a notice for the write check, which runs without faults.
  Report Notify(CheckBrokerRequest::Notice notice) {
    if (notice == CheckBrokerRequest::NOTICE_STOPPING) {
      is_interrupted_ |= signals_.Wait(kBetweenQuestions / 2) != 0;
    }
    if (is_interrupted_ || HasExited()) {
      return LocalError(grpc::StatusCode::ABORTED,
                        is_interrupted_ ? "interrupted" : "the broker exited during the writes");
    }
    return Ask(notice);
  }

  Report Ask(CheckBrokerRequest::Notice notice) const {
    CheckBrokerRequest request;
    request.set_broker_id(args_.id);
    request.set_notice(notice);
    CheckBrokerResponse response;
    const Result<std::string> answered = RunCall(
        *context_.endpoints,
        {.kind = CallKind::kIdempotent, .deadline = Steady::now() + context_.timeout},
        [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& call) {
          return dev::v1::TroubleService::Stub(channel).CheckBroker(&call, request, &response);
        });
    if (answered.ok()) {
      return response;
    }
    return answered.error().code != grpc::StatusCode::UNIMPLEMENTED
               ? answered.error()
               : LocalError(grpc::StatusCode::FAILED_PRECONDITION,
                            "this cluster does not watch brokers; start one that does with "
                            "`kvorumd dev --controllers 3 --trouble 1`");
  }

  // Polls until `is_enough` returns true or `limit` expires, and asks at least once. A signal ends
  // this wait and all later ones.
  Report AskUntil(CheckBrokerRequest::Notice notice, std::chrono::milliseconds limit,
                  const std::function<bool(const CheckBrokerResponse&)>& is_enough) {
    const Steady::time_point end = Steady::now() + limit;
    while (true) {
      Report report = Ask(notice);
      if (is_interrupted_ || Steady::now() >= end ||
          (report.ok() ? is_enough(*report)
                       : report.error().reason != v1::BROKER_ID_NOT_REGISTERED)) {
        return report;
      }
      is_interrupted_ = signals_.Wait(kBetweenQuestions) != 0;
    }
  }

  std::error_code StartBroker() {
    exit_code_.reset();
    return StartCheckedCommand(context_, broker_.emplace(/*grace=*/std::chrono::seconds(3)),
                               args_.command, {});
  }

  bool HasExited() {
    exit_code_ = exit_code_.has_value() ? exit_code_ : broker_->Poll();
    return exit_code_.has_value();
  }

  void StopBroker() {
    if (HasExited()) {
      context_.err << Format("the broker exited {}with exit code {}\n",
                             may_exit_ ? "" : "unexpectedly ", *exit_code_);
      return;
    }
    broker_->Signal(SIGTERM);
    for (const Steady::time_point end = Steady::now() + kStopLimit; !HasExited();) {
      if (Steady::now() >= end || signals_.Wait(kBetweenQuestions) != 0) {
        context_.err << "the broker did not exit after SIGTERM and is being killed\n";
        return broker_->Signal(SIGKILL);
      }
    }
  }

  const CommandContext& context_;
  const BrokerCheckArgs& args_;
  CaughtSignals signals_;
  std::optional<SupervisedProcess> broker_;  // destroying it sends SIGKILL
  BrokerWriteCheck writes_{context_, args_.id, args_.write_command,
                           [this](CheckBrokerRequest::Notice notice) { return Notify(notice); }};
  bool may_exit_ = false;
  std::optional<int> exit_code_;
  bool is_interrupted_ = false;
};

ExitCode CheckBroker(const CommandContext& context, const BrokerCheckArgs& args) {
  BrokerCheckRun run(context, args);
  const BrokerCheckRun::Report report = args.command.empty() ? run.Observe() : run.Conduct();
  if (!report.ok()) {
    return context.Fail(report.error());
  }
  CheckBrokerResponse all = *report;
  run.writes().AddPoints(all);
  return PrintPoints(context, all);
}

}  // namespace

void AddBrokerCheckCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<BrokerCheckArgs>();
  CLI::App* check =
      AddVerb(*app.get_subcommand("broker"), context, "check",
              "Check the behavior of a broker that runs against `kvorumd dev --trouble`",
              CheckBroker, args);
  check->add_option("--id", args->id, "Specify the broker id")->required()->check(AtLeast(0));
  check
      ->add_option("--for", args->limit,
                   "Wait at most this long for all results (default: no wait, or 3m with COMMAND)")
      ->check([](const std::string& text) {
        return ParseDuration(text).count() > 0 ? "" : "use a number with its unit, 1ms to 24h";
      });
  CLI::Option* command =
      check->add_option("COMMAND", args->command,
                        "Run this broker command, given after --, with KVORUM_ENDPOINTS set, and "
                        "restart it after SIGTERM and after SIGKILL");
  check
      ->add_option("--write", args->write_command,
                   "Check replication with this shell command, which writes a message to "
                   "$KVORUM_TOPIC and succeeds if the broker acknowledges it")
      ->needs(command);
}

}  // namespace kvorum::client::cli
