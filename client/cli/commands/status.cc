#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "client/cli/commands/quorum_report.h"
#include "client/cli/generations.h"
#include "client/cli/json.h"
#include "client/cli/tenant/text.h"
#include "client/common/health/health.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

constexpr int kMaxFailures = 100;
constexpr std::chrono::milliseconds kStatusInterval{250};

// Returns true if the node accepts connections without TLS. A node that reports no mode runs a
// release without TLS support.
bool IsOpen(const v1::NodeSecurity& security) { return security.tls_mode() != "require"; }

std::string SecurityText(const v1::NodeSecurity& security) {
  if (!security.kafka_protocol().empty()) {
    return absl::AsciiStrToLower(security.kafka_protocol()) +
           (security.authorization() == "on" ? ", acls" : "");
  }
  if (IsOpen(security)) {
    return security.tls_mode().empty() ? "insecure" : "insecure, tls " + security.tls_mode();
  }
  if (security.authorization() == "on") {
    return "tls, acls";
  }
  return security.authorization() == "log" ? "tls, log only" : "tls";
}

// Prints security warnings. One insecure node makes the whole cluster insecure.
void PrintWarnings(const CommandContext& context, const QuorumReport& report) {
  int open_count = 0;
  std::map<std::string, std::vector<int32_t>> nodes_by_warning;
  for (const ControllerReply& word : report.controllers()) {
    if (!word.answer.has_value()) {
      continue;
    }
    const v1::NodeSecurity& security = word.answer->security();
    open_count += IsOpen(security) && security.kafka_protocol().empty() ? 1 : 0;
    for (const std::string& warning : security.warnings()) {
      nodes_by_warning[warning].push_back(word.answer->header().node_id());
    }
    if (!security.last_refusal().empty()) {
      context.out << Format("Refused connections on node {}: {}. The latest: {}\n",
                            word.answer->header().node_id(), security.refusal_count(),
                            security.last_refusal());
    }
    if (!security.problem().empty()) {
      context.out << Format("WARNING: node {}: {}\n", word.answer->header().node_id(),
                            security.problem());
    }
  }
  for (const auto& [warning, nodes] : nodes_by_warning) {
    context.out << Format("WARNING: {} {}: {}\n", nodes.size() == 1 ? "node" : "nodes",
                          fmt::format("{}", fmt::join(nodes, ", ")), warning);
  }
  if (open_count > 0) {
    context.out << fmt::format(
        "WARNING: {} of {} controllers {} insecure: any client that can connect can change "
        "everything. Set tls-directory and tls-mode = \"require\" to secure them\n",
        open_count, report.answer_count(), open_count == 1 ? "is" : "are");
  }
}

// Returns "-", unless the controllers belong to several generations.
std::string GenerationProblem(const QuorumReport& report, const v1::ResponseHeader& header) {
  const uint64_t own = header.applied().generation();
  if (CompareGenerations(report.controllers()).kind == Generations::kRivals) {
    return fmt::format("generation {:016x}", own);
  }
  return report.leader() == nullptr || own == 0 ||
                 own == report.leader()->header().applied().generation()
             ? "-"
             : "not of the leader's generation";
}

// Returns the leader's tenants. There are none if it does not allow the call.
v1::ListTenantsResponse TenantsOfLeader(const CommandContext& context, const QuorumReport& report) {
  for (const ControllerReply& word : report.controllers()) {
    if (word.answer.has_value() && &*word.answer == report.leader()) {
      v1::ListTenantsRequest request;
      request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
      const auto answer = context.client->ListTenants(request, {.endpoint = word.endpoint});
      return answer.ok() ? *answer : v1::ListTenantsResponse();
    }
  }
  return {};
}

void PrintTable(const CommandContext& context, const QuorumReport& report) {
  Table table({"NODE", "ENDPOINT", "ROLE", ">EPOCH", ">LEADER", ">HIGH-WATERMARK", ">APPLIED",
               ">LOG-END", "SECURITY", "PROBLEM"});
  for (const ControllerReply& word : report.controllers()) {
    if (!word.answer.has_value()) {
      // The controller's own error suggests `cluster init`, because it knows of no cluster.
      const bool is_beside_cluster = word.is_empty && !word.is_moving && report.newest() != nullptr;
      table.Add({"-", word.endpoint, word.is_empty ? "waiting" : "unreachable", "-", "-", "-", "-",
                 "-", "-", is_beside_cluster ? "its data directory is empty" : word.problem});
      continue;
    }
    const v1::DescribeQuorumResponse& answer = *word.answer;
    table.Add(
        {fmt::format("{}{}", answer.header().node_id(), &answer == report.leader() ? "*" : ""),
         (word.is_forwarded ? "via " : "") + word.endpoint, answer.role(),
         CountText(answer.header().leader_epoch()), CountText(answer.header().leader_id()),
         CountText(answer.high_watermark()), CountText(answer.header().applied().offset()),
         CountText(answer.log_end_offset()), SecurityText(answer.security()),
         GenerationProblem(report, answer.header())});
  }
  context.out << HealthText(report) << "\n";
  table.Print(context.out);
  if (report.hidden_count() > 0) {
    context.out << fmt::format(
        "Voters that are unreachable from here, but healthy in the leader's view: {}\n",
        report.hidden_count());
  }
  PrintWarnings(context, report);
  PrintTenantStatus(context.out, TenantsOfLeader(context, report));
}

void PrintReportJson(const CommandContext& context, const QuorumReport& report) {
  Json nodes = Json::array();
  for (const ControllerReply& word : report.controllers()) {
    nodes.push_back({{"endpoint", word.endpoint},
                     {"reachable", word.answer.has_value()},
                     {"problem", word.problem},
                     {"quorum", word.answer.has_value() ? JsonOf(*word.answer) : Json()}});
  }
  const v1::DescribeQuorumResponse* leader = report.leader();
  const bool is_known = leader != nullptr && leader->has_failures_tolerated_now();
  context.out << JsonLine(
      {{"health", report.Health()},
       {"leader_id", leader == nullptr ? -1 : leader->header().node_id()},
       {"verdict", Verdict(report)},
       {"failures_tolerated_now", is_known ? Json(health::SpareVoters(*leader)) : Json()},
       {"health_report", JsonOf(report.Assess())},
       {"nodes", nodes},
       {"tenants", JsonOf(TenantsOfLeader(context, report)).value("tenants", Json::array())}});
}

ExitCode Print(const CommandContext& context, const QuorumReport& report) {
  if (context.json()) {
    PrintReportJson(context, report);
  } else {
    PrintTable(context, report);
  }
  return report.exit_code();
}

// Returns true if the fault tolerance is at least `failures`. A voter counts only if it also
// confirms that it follows the leader, because a rolling restart must not rely on the leader's view
// alone.
bool Tolerates(const QuorumReport& report, int failures) {
  const v1::DescribeQuorumResponse* leader = report.leader();
  if (leader == nullptr || !leader->has_failures_tolerated_now()) {
    return false;
  }
  const auto conditions = health::ClassifyVoters(*leader);
  const auto takes_part = [&](const v1::ReplicaStatus& voter) {
    const ControllerReply* word = report.Find(voter);
    return conditions.at(voter.node_id()) == health::VoterCondition::kOk && word != nullptr &&
           word->answer.has_value() && word->answer->high_watermark() >= 0 &&
           word->answer->header().leader_id() == leader->header().node_id();
  };
  const auto& voters = leader->voters();
  const auto present = static_cast<int>(std::count_if(voters.begin(), voters.end(), takes_part));
  return present - health::MajorityOf(*leader) >= failures;
}

// A voter that has just moved looks healthy until the leader's next address check. The tolerance
// must therefore hold for that long under one leader, or until the timeout if that comes first.
ExitCode PrintOnceItTolerates(const CommandContext& context, int failures) {
  using std::chrono::steady_clock;
  const auto deadline = steady_clock::now() + context.timeout;
  constexpr int32_t kNone = -1;
  int32_t tolerant_epoch = kNone;
  steady_clock::time_point confirmed_at;
  for (;;) {
    const auto asked_at = steady_clock::now();
    const QuorumReport report = AskControllers(context);
    const bool is_last_round = steady_clock::now() + kStatusInterval >= deadline;
    if (!Tolerates(report, failures)) {
      tolerant_epoch = kNone;
    } else if (tolerant_epoch != report.leader()->header().leader_epoch()) {
      tolerant_epoch = report.leader()->header().leader_epoch();
      confirmed_at = steady_clock::now() + kAddressRecheckTime;
    }
    if (tolerant_epoch != kNone && (asked_at >= confirmed_at || is_last_round)) {
      return Print(context, report);
    }
    const v1::DescribeQuorumResponse* newest = report.newest();
    const int most = newest == nullptr ? failures : (newest->voters_size() - 1) / 2;
    // An automatic promotion first removes the old voter, and its successor is then an observer.
    if (most < failures &&
        (is_last_round || (newest->voters_size() + newest->observers_size() - 1) / 2 < failures)) {
      Print(context, report);
      context.err << fmt::format("error: {} voter{} never tolerate{} more than {}\n",
                                 newest->voters_size(), newest->voters_size() == 1 ? "" : "s",
                                 newest->voters_size() == 1 ? "s" : "", most);
      return ExitCode::kConflict;
    }
    if (is_last_round) {
      Print(context, report);
      context.err << fmt::format("error: the fault tolerance is still below {} after {}\n",
                                 failures, context.timeout_text);
      return ExitCode::kTimedOut;
    }
    context.endpoints->Pause(steady_clock::now() + kStatusInterval);  // no event to wait for
  }
}

// Waits and then prints the status. `until` is "leader", "healthy", or a duration that replaces
// --timeout.
ExitCode PrintOnceItWorks(const CommandContext& context, const std::string& until) {
  const bool is_time = ParseDuration(until).count() > 0;
  const bool wants_all = IsSameWord(until, "healthy");
  const std::string& limit = is_time ? until : context.timeout_text;
  const auto deadline = std::chrono::steady_clock::now() + ParseDuration(limit);
  for (;;) {
    const QuorumReport report = AskControllers(context);
    if (wants_all ? report.Health() == "healthy" : report.exit_code() == ExitCode::kOk) {
      return Print(context, report);
    }
    if (std::chrono::steady_clock::now() + kStatusInterval >= deadline) {
      Print(context, report);
      return context.Refuse(fmt::format("still {} after {}", report.Health(), limit),
                            ExitCode::kTimedOut);
    }
    context.endpoints->Pause(std::chrono::steady_clock::now() + kStatusInterval);
  }
}

// Returns true for a value of the common --wait flag. Scripts pass that flag to every command, and
// `status` ignores it.
bool IsWaitOfWrites(const std::string& text) {
  return IsSameWord(text, "committed") || IsSameWord(text, "applied") || text == "0" || text == "1";
}

std::string ValidateStatusWait(const std::string& text) {
  return IsSameWord(text, "leader") || IsSameWord(text, "healthy") || IsWaitOfWrites(text) ||
                 ParseDuration(text).count() > 0
             ? ""
             : text + " is not leader, healthy or a time with its unit";
}

}  // namespace

void AddStatusCommand(CLI::App& app, CommandContext& context) {
  CLI::App* status = app.add_subcommand(
      "status",
      "Show the health of the quorum and the data plane. Exits with code 0 if the "
      "quorum works, and 7 if it does not");
  const auto failures = std::make_shared<int>(-1);
  status
      ->add_option("--until-tolerates", *failures,
                   "Wait until the fault tolerance is at least this number, for at most --timeout. "
                   "Use it between the steps of a rolling restart")
      ->check(AtLeast(0, kMaxFailures));
  const auto until = std::make_shared<std::string>();
  status
      ->add_option("--wait", *until,
                   "Wait until the quorum works, or until it is healthy, for at most --timeout or "
                   "the given time. Exits with code 6 on a timeout")
      ->expected(0, 1)
      ->default_str("leader")
      ->type_name("[{leader,healthy}|TIME]")
      ->check(ValidateStatusWait);
  status->callback([&context, failures, until] {
    context.action = [&context, failures, until] {
      if (*failures < 0 && !until->empty() && !IsWaitOfWrites(*until)) {
        return PrintOnceItWorks(context, *until);
      }
      return *failures < 0 ? Print(context, AskControllers(context))
                           : PrintOnceItTolerates(context, *failures);
    };
  });
}

}  // namespace kvorum::client::cli
