#include <fmt/core.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cli/balance/proposal.h"
#include "client/cli/cli.h"
#include "client/cli/input.h"

namespace kvorum::client::cli {
namespace {

struct PartitionArgs {
  std::string topic;
  int32_t broker = -1;
  bool under_replicated = false;
  bool offline = false;
  bool at_min_isr = false;
  int limit = kDefaultListLimit;
  std::vector<int32_t> indexes;
  bool unclean = false;
  bool yes = false;
  std::vector<std::string> moves;
  std::string file;
  bool proposes = false;
  ProposalArgs proposal;
  bool cancel = false;
  bool keep_factor = false;
  bool validate_only = false;
};

// "orders:0" or "orders:0=4,5,6": a partition, and where its replicas shall be.
struct Move {
  std::string topic;
  int32_t index = -1;
  std::vector<int32_t> replicas;
};

bool ParseMove(std::string_view text, Move& move) {
  const size_t equals = text.find('=');
  const size_t colon = text.substr(0, equals).rfind(':');
  if (colon == std::string_view::npos || colon == 0) {
    return false;
  }
  move.topic = std::string(text.substr(0, colon));
  const size_t length = equals == std::string_view::npos ? equals : equals - colon - 1;
  const std::optional<int32_t> index = ParseId(text.substr(colon + 1, length));
  if (!index.has_value()) {
    return false;
  }
  move.index = *index;
  if (equals == std::string_view::npos) {
    return true;
  }
  const std::optional<std::vector<int32_t>> replicas = ParseIds(text.substr(equals + 1));
  move.replicas = replicas.value_or(std::vector<int32_t>());
  return replicas.has_value();
}

// For CLI11, which reports what it returns.
std::string ValidateMove(const std::string& text) {
  Move move;
  return ParseMove(text, move)
             ? std::string()
             : fmt::format(
                   "{} is not TOPIC:PARTITION or TOPIC:PARTITION=BROKER,BROKER, for "
                   "example orders:0=4,5,6",
                   text);
}

std::string StateText(const v1::PartitionInfo& partition) {
  std::string text;
  const auto add = [&text](bool holds, std::string_view what) {
    if (holds) {
      text += fmt::format("{}{}", text.empty() ? "" : ",", what);
    }
  };
  add(partition.leader() < 0, "offline");
  add(partition.isr_size() < partition.replicas_size() - partition.adding_replicas_size(),
      "under-replicated");
  add(partition.adding_replicas_size() + partition.removing_replicas_size() > 0, "reassigning");
  add(partition.leader_recovery_state() == v1::LEADER_RECOVERY_STATE_RECOVERING, "recovering");
  return text.empty() ? "ok" : text;
}

ExitCode List(const CommandContext& context, const PartitionArgs& args) {
  v1::DescribePartitionsRequest request;
  if (!args.topic.empty()) {
    request.mutable_topic()->set_name(args.topic);
  }
  if (args.broker >= 0) {
    request.set_broker_id(args.broker);
  }
  request.set_under_replicated(args.under_replicated);
  request.set_offline(args.offline);
  request.set_at_min_isr(args.at_min_isr);
  const auto answer = ListPartitions(context, request, args.limit);
  return PrintList(
      context, answer, Table({"TOPIC", ">PARTITION", ">LEADER", "REPLICAS", "ISR", "ELR", "STATE"}),
      [&](Table& table) {
        for (const v1::PartitionDescription& item : answer->partitions()) {
          const v1::PartitionInfo& partition = item.partition();
          table.Add({item.topic_name(), CountText(partition.partition_index()),
                     partition.leader() < 0 ? "none" : CountText(partition.leader()),
                     ReplicasText(partition), IdsText(partition.isr()),
                     IdsText(partition.eligible_leader_replicas()), StateText(partition)});
        }
      });
}

ExitCode Elect(const CommandContext& context, const PartitionArgs& args) {
  if (args.unclean && !args.yes && !args.validate_only) {
    context.err
        << "error: an unclean election loses the records that the new leader lacks. Preview "
           "it with --dry-run, or confirm it with --yes\n";
    return ExitCode::kUsage;
  }
  v1::ElectLeadersRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  request.mutable_options()->set_validate_only(args.validate_only);
  request.set_election_type(args.unclean ? v1::ELECTION_TYPE_UNCLEAN : v1::ELECTION_TYPE_PREFERRED);
  v1::ElectLeadersRequest::Item& item = *request.add_topics();
  item.mutable_topic()->set_name(args.topic);
  item.mutable_partition_indexes()->Assign(args.indexes.begin(), args.indexes.end());
  const Result<v1::ElectLeadersResponse> answer = context.client->ElectLeaders(std::move(request));
  if (answer.ok() && answer->results().empty() && !context.json()) {
    context.out << Format("no partition of topic {} needs an election\n", args.topic);
  }
  return Finish(context, answer, [&](const v1::ElectLeadersResponse::Result& result) {
    return fmt::format("topic {} partition {}: broker {} {} with epoch {}", result.topic_name(),
                       result.partition_index(), result.partition().leader(),
                       args.validate_only ? "would lead" : "leads",
                       result.partition().leader_epoch());
  });
}

ExitCode Reassign(const CommandContext& context, const PartitionArgs& args) {
  if (args.proposes) {
    return ProposeMoves(context, args.proposal);
  }
  const auto moves = args.file.empty() ? Reading<std::vector<std::string>>{args.moves, ""}
                                       : ReadProposedMoves(args.file);
  if (!moves.value.has_value()) {
    return context.Refuse(moves.why);
  }
  if (moves.value->empty()) {
    return args.file.empty() ? context.Refuse("MOVES is required, or --file, or --propose")
                             : context.LeaveUnchanged("nothing to move");
  }
  v1::AlterPartitionReassignmentsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  for (const std::string& text : *moves.value) {
    Move move;
    if (!ParseMove(text, move)) {
      return context.Refuse(ValidateMove(text));
    }
    if (args.cancel && !args.file.empty()) {
      move.replicas.clear();
    }
    if (args.cancel != move.replicas.empty()) {
      context.err << Format("error: {}: {}\n", text,
                            args.cancel ? "with --cancel, name only the partition"
                                        : "specify the target brokers, for example orders:0=4,5,6");
      return ExitCode::kUsage;
    }
    v1::AlterPartitionReassignmentsRequest::Item& item = *request.add_partitions();
    item.mutable_topic()->set_name(move.topic);
    item.set_partition_index(move.index);
    item.mutable_replicas()->Assign(move.replicas.begin(), move.replicas.end());
    item.set_cancel(args.cancel);
  }
  if (args.keep_factor) {
    request.set_allow_replication_factor_change(false);
  }
  request.mutable_options()->set_validate_only(args.validate_only);
  return Finish(context, context.client->AlterPartitionReassignments(std::move(request)),
                [](const v1::AlterPartitionReassignmentsResponse::Result& result) {
                  const v1::PartitionInfo& partition = result.partition();
                  return fmt::format("topic {} partition {}: replicas {} adding {} removing {}",
                                     result.topic_name(), result.partition_index(),
                                     ReplicasText(partition), IdsText(partition.adding_replicas()),
                                     IdsText(partition.removing_replicas()));
                });
}

ExitCode ListReassignments(const CommandContext& context, const PartitionArgs& args) {
  const auto answer = CollectPages<v1::ListPartitionReassignmentsResponse>(
      args.limit,
      [&](const v1::PageRequest& page) {
        v1::ListPartitionReassignmentsRequest request;
        if (!args.topic.empty()) {
          request.mutable_topic()->set_name(args.topic);
        }
        *request.mutable_page() = page;
        return context.client->ListPartitionReassignments(std::move(request));
      },
      [](v1::ListPartitionReassignmentsResponse& all,
         const v1::ListPartitionReassignmentsResponse& page) {
        all.mutable_reassignments()->MergeFrom(page.reassignments());
        return all.reassignments_size();
      });
  return PrintList(
      context, answer,
      Table({"TOPIC", ">PARTITION", "REPLICAS", "ISR", "ADDING", "REMOVING", ">CAUGHT-UP"}),
      [&](Table& table) {
        for (const auto& item : answer->reassignments()) {
          const v1::PartitionInfo& partition = item.partition();
          table.Add(
              {item.topic_name(), CountText(partition.partition_index()), ReplicasText(partition),
               IdsText(partition.isr()), IdsText(partition.adding_replicas()),
               IdsText(partition.removing_replicas()),
               fmt::format("{}/{}", item.caught_up_count(), partition.adding_replicas_size())});
        }
      });
}

using SharedPartitionArgs = std::shared_ptr<PartitionArgs>;

void AddLimit(CLI::App& command, const SharedPartitionArgs& args) {
  command.add_option("--limit", args->limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

void AddProposalFlags(CLI::App& reassign, PartitionArgs& args) {
  reassign
      .add_option("--file", args.file,
                  "Read the moves from a JSON file in the format of --propose or "
                  "kafka-reassign-partitions, or - for standard input")
      ->excludes("MOVES");
  CLI::Option* propose = reassign.add_flag(
      "--propose", args.proposes,
      "Propose moves that balance replicas, racks and leaders, without changing anything");
  propose->excludes("MOVES", "--file", "--cancel");
  ProposalArgs& proposal = args.proposal;
  reassign.add_option("--topic", proposal.topic, "Balance only this topic")->needs(propose);
  reassign
      .add_option("--without", proposal.without,
                  "Move all replicas off these brokers, for example 4,5")
      ->delimiter(',')
      ->check(AtLeast(0))
      ->needs(propose);
  reassign
      .add_option("--max-partitions", proposal.max_partitions,
                  "Change at most this many partitions")
      ->check(AtLeast(1, kMaxProposedPartitions))
      ->capture_default_str()
      ->needs(propose);
}

}  // namespace

Result<v1::DescribePartitionsResponse> ListPartitions(const CommandContext& context,
                                                      v1::DescribePartitionsRequest request,
                                                      int limit) {
  return CollectPages<v1::DescribePartitionsResponse>(
      limit,
      [&](const v1::PageRequest& page) {
        *request.mutable_page() = page;
        return context.client->DescribePartitions(request);
      },
      [](v1::DescribePartitionsResponse& all, const v1::DescribePartitionsResponse& page) {
        all.mutable_partitions()->MergeFrom(page.partitions());
        return all.partitions_size();
      });
}

void AddPartitionCommands(CLI::App& app, CommandContext& context) {
  CLI::App* partition =
      app.add_subcommand("partition", "List and reassign partitions, and elect their leaders");
  partition->require_subcommand(1);
  const auto args = std::make_shared<PartitionArgs>();

  CLI::App* list = AddVerb(*partition, context, "list",
                           "List the partitions that match all filters", List, args);
  list->add_option("TOPIC,--topic", args->topic, "Show only this topic");
  list->add_option("--broker,--broker-id", args->broker,
                   "Show only partitions with a replica on this broker")
      ->check(AtLeast(0));
  list->add_flag("--under-replicated", args->under_replicated,
                 "Show only partitions with fewer in-sync replicas than replicas");
  list->add_flag("--offline", args->offline, "Show only partitions without a leader");
  list->add_flag("--at-min-isr", args->at_min_isr,
                 "Show only partitions with at most min-insync-replicas in-sync replicas");
  AddLimit(*list, args);

  CLI::App* elect = AddVerb(*partition, context, "elect",
                            "Elect preferred leaders, or run an unclean election", Elect, args);
  elect->add_option("TOPIC,--topic", args->topic, "Specify the topic name")->required();
  elect
      ->add_option(
          "--partition", args->indexes,
          "Select partitions, for example 0,1,2 (default: all of the topic that need an election)")
      ->delimiter(',')
      ->check(AtLeast(0));
  elect->add_flag("--unclean", args->unclean,
                  "Elect any live replica for partitions without a leader. This can lose records");
  elect->add_flag("--yes", args->yes, "Skip the confirmation");
  elect->add_flag("--validate-only,--dry-run", args->validate_only,
                  "Show the leaders that would be elected, and change nothing");

  CLI::App* reassign = AddVerb(*partition, context, "reassign",
                               "Move replicas to other brokers, or cancel a move", Reassign, args);
  reassign
      ->add_option("MOVES", args->moves,
                   "Specify each move as TOPIC:PARTITION=BROKER,BROKER with the preferred leader "
                   "first, or as TOPIC:PARTITION with --cancel")
      ->check(CLI::Validator(ValidateMove, ""));
  reassign->add_flag("--cancel", args->cancel, "Cancel the move and restore the previous replicas");
  reassign->add_flag("--keep-replication-factor", args->keep_factor,
                     "Reject moves that change the replication factor");
  reassign->add_flag("--validate-only,--dry-run", args->validate_only,
                     "Validate the request without changing anything");
  AddProposalFlags(*reassign, *args);

  CLI::App* moves =
      AddVerb(*partition, context, "reassignments",
              "List the running reassignments and their progress", ListReassignments, args);
  moves->add_option("TOPIC,--topic", args->topic, "Show only this topic");
  AddLimit(*moves, args);
}

}  // namespace kvorum::client::cli
