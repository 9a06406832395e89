#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "client/cli/commands/quorum_report.h"

namespace kvorum::client::cli {

namespace {

std::string ControllerEndpoint(const v1::ReplicaStatus& replica) {
  return replica.has_controller_endpoint() ? Format("{}:{}", replica.controller_endpoint().host(),
                                                    replica.controller_endpoint().port())
                                           : "-";
}

void AddReplica(Table& table, const v1::DescribeQuorumResponse& answer,
                const v1::ReplicaStatus& replica, const std::string& kind) {
  const bool leads = answer.active_controller() && replica.node_id() == answer.header().leader_id();
  const int64_t lag =
      replica.log_end_offset() < 0
          ? -1
          : std::max<int64_t>(0, answer.log_end_offset() - replica.log_end_offset());
  table.Add({Format("{}{}", replica.node_id(), leads ? "*" : ""), leads ? "leader" : kind,
             CountText(replica.log_end_offset()), CountText(lag),
             AgeText(replica.last_fetch_age_ms()), AgeText(replica.last_caught_up_age_ms()),
             DiskStateText(replica.disk()), ControllerEndpoint(replica),
             replica.client_endpoint().empty() ? "-" : replica.client_endpoint(),
             replica.directory_id().empty() ? "-" : replica.directory_id()});
}

// "1, 2, 4".
template <typename Voters>
std::string VoterIdsText(const Voters& voters) {
  std::string text;
  for (const auto& voter : voters) {
    text += Format("{}{}", text.empty() ? "" : ", ", voter.node_id());
  }
  return text.empty() ? "-" : text;
}

// The set that counts, and the committed one where that is another.
std::string VotersText(const v1::DescribeQuorumResponse& answer) {
  std::string text = VoterIdsText(answer.voters());
  if (answer.voter_change_pending()) {
    text += Format(" (from {}, not committed; committed: {})", CountText(answer.voters_offset()),
                   VoterIdsText(answer.committed_voters()));
  }
  return text;
}

void PrintClones(const CommandContext& context, const v1::DescribeQuorumResponse& answer) {
  for (const v1::ReplicaStatus& voter : answer.voters()) {
    if (voter.disk() == v1::DISK_STATE_CLONED) {
      context.out << Format(
          "\nnode {}: a second process ran on a copy of its disk. It was refused and does not "
          "count: move that copy aside\n",
          voter.node_id());
    }
  }
}

void PrintDescription(const CommandContext& context, const v1::DescribeQuorumResponse& answer) {
  const v1::ResponseHeader& header = answer.header();
  context.out << Format("cluster id      {}\n", header.cluster_id())
              << Format("generation      {:016x}\n", header.committed().generation())
              << Format("answered by     node {} ({}{})\n", header.node_id(), answer.role(),
                        answer.active_controller() ? ", active controller" : "");
  if (answer.active_controller()) {
    context.out << Format("leader          {} in epoch {}\n", header.leader_id(),
                          header.leader_epoch())
                << Format("voters          {}; fault tolerance {} when all are healthy\n",
                          VotersText(answer), answer.fault_tolerance());
  } else {
    context.out << Format("leader          none answers; the newest epoch is {}\n",
                          header.leader_epoch())
                << Format("voters          {}\n", VotersText(answer));
  }
  context.out << Format("high watermark  {}\n", CountText(answer.high_watermark()))
              << Format("log             {} to {}\n", answer.log_start_offset(),
                        answer.log_end_offset())
              << Format("applied         {}, state hash {}\n\n", header.applied().offset(),
                        answer.state_hash());
  Table table({"NODE", "ROLE", ">LOG-END", ">LAG", ">LAST-FETCH", ">CAUGHT-UP", "DISK",
               "CONTROLLER", "CLIENT", "DIRECTORY"});
  for (const v1::ReplicaStatus& voter : answer.voters()) {
    AddReplica(table, answer, voter, "voter");
  }
  for (const v1::ReplicaStatus& observer : answer.observers()) {
    AddReplica(table, answer, observer, "observer");
  }
  table.Print(context.out);
  PrintClones(context, answer);
}

ExitCode ShowQuorum(const CommandContext& context) {
  const QuorumReport report = AskControllers(context);
  if (report.newest() == nullptr) {
    return context.Fail(LocalError(grpc::StatusCode::UNAVAILABLE, Verdict(report)));
  }
  if (!context.json()) {
    context.out << HealthText(report) << "\n";
    PrintDescription(context, *report.newest());
    return report.exit_code();
  }
  context.PrintJson(*report.newest());
  if (report.exit_code() != ExitCode::kOk) {
    context.err << "error: " << Verdict(report) << "\n";
  }
  return report.exit_code();
}

}  // namespace

void AddQuorumCommands(CLI::App& app, CommandContext& context) {
  CLI::App* quorum = app.add_subcommand("quorum", "Inspect and change the controller quorum");
  quorum->require_subcommand(1);
  CLI::App* describe = quorum->add_subcommand(
      "describe", "Show the leader, the epoch, the high watermark and each replica's lag");
  describe->callback([&context] { context.action = [&context] { return ShowQuorum(context); }; });
  AddQuorumChangeCommands(*quorum, context);
}

}  // namespace kvorum::client::cli
