// Implements `partition reassign` and `partition reassignments`.
#include <fmt/format.h>

#include <algorithm>
#include <climits>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/balance/proposal.h"
#include "client/cli/balance/status_text.h"
#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/cli/reassign/moves.h"
#include "client/cli/reassign/progress.h"
#include "client/cli/reassign/throttled.h"
#include "client/common/file/atomic_file.h"

namespace kvorum::client::cli {
namespace {

using MoveRequest = v1::AlterPartitionReassignmentsRequest;
using MoveResponse = v1::AlterPartitionReassignmentsResponse;

constexpr size_t kMaxShownFileErrors = 20;

struct ReassignArgs {
  std::vector<std::string> moves;
  std::string file;
  std::string rollback_file;
  int64_t throttle = 0;  // in bytes per second; 0 for none
  bool proposes = false;
  ProposalArgs proposal;
  bool cancel = false;
  bool keep_factor = false;
  std::string topic;
  int limit = kDefaultListLimit;
};

// Returns the moves, or prints why they are invalid and returns nullopt.
std::optional<std::vector<Move>> ReadMoves(const CommandContext& context,
                                           const ReassignArgs& args) {
  if (args.file.empty()) {
    std::vector<Move> moves;
    for (const std::string& text : args.moves) {
      moves.push_back(ParseMove(text).value_or(Move{}));  // the parser has validated it
      if (args.cancel != moves.back().replicas.empty()) {
        context.Refuse(text + (args.cancel ? ": with --cancel, name only the partition"
                                           : ": specify the target brokers, as in orders:0=4,5,6"));
        return std::nullopt;
      }
    }
    return moves;
  }
  const Reading<std::string> text = ReadText(args.file);
  if (!text.value.has_value()) {
    context.Refuse(text.why);
    return std::nullopt;
  }
  MovesFile file = ParseMovesFile(*text.value);
  for (size_t i = 0; i < std::min(file.ignored.size(), kMaxShownFileErrors); ++i) {
    context.err << Format("warning: {}: {}: ignoring this unknown field\n", args.file,
                          file.ignored[i]);
  }
  for (size_t i = 0; i < std::min(file.errors.size(), kMaxShownFileErrors); ++i) {
    context.Refuse(fmt::format("{}: {}", args.file, file.errors[i]));
  }
  if (file.errors.size() > kMaxShownFileErrors) {
    context.Refuse(fmt::format("and {} more errors", file.errors.size() - kMaxShownFileErrors));
  }
  return file.errors.empty() ? std::optional(std::move(file.moves)) : std::nullopt;
}

MoveRequest MakeMoveRequest(const CommandContext& context, const ReassignArgs& args,
                            const std::vector<Move>& moves) {
  MoveRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  for (const Move& move : moves) {
    MoveRequest::Item& item = *request.add_partitions();
    item.mutable_topic()->set_name(move.topic);
    item.set_partition_index(move.index);
    item.set_cancel(args.cancel);
    if (!args.cancel) {
      item.mutable_replicas()->Assign(move.replicas.begin(), move.replicas.end());
    }
  }
  if (args.keep_factor) {
    request.set_allow_replication_factor_change(false);
  }
  return request;
}

// Has the controller validate all moves, because it would otherwise start the valid ones and reject
// the rest. A move that has already finished does not prevent cancelling the others.
ExitCode ValidateAllMoves(const CommandContext& context, const ReassignArgs& args,
                          MoveRequest request) {
  request.mutable_options()->set_validate_only(true);
  const Result<MoveResponse> answer = context.client->AlterPartitionReassignments(request);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  MoveResponse rejected;
  *rejected.mutable_header() = answer->header();
  ExitCode code = ExitCode::kOk;
  for (int i = 0; i < answer->results_size(); ++i) {
    const v1::ItemStatus& status = answer->results(i).status();
    if (status.code() != 0 && ItemError(status).reason != v1::NO_REASSIGNMENT_IN_PROGRESS) {
      const CallError error = ItemError(status);
      const std::string place =
          args.file.empty() ? "" : fmt::format("{}: partitions[{}]: ", args.file, i);
      context.Refuse(place + ToText(error));
      code = code == ExitCode::kOk ? ExitCodeFor(error) : code;
      *rejected.add_results() = answer->results(i);
    }
  }
  if (code != ExitCode::kOk) {
    context.err << "nothing was changed\n";
    if (context.json()) {
      context.PrintJson(rejected);
    }
  }
  return code;
}

// Saves the current replicas. For a partition that is already moving, these are the replicas that
// cancelling would restore.
ExitCode SaveRollbackFile(const CommandContext& context, const std::string& path,
                          std::vector<Move> moves) {
  const Result<PartitionStates> states = ReadPartitions(context, moves);
  if (!states.ok()) {
    return context.Fail(states.error());
  }
  for (Move& move : moves) {
    const auto state = states->find({move.topic, move.index});
    if (state == states->end()) {
      return context.Refuse(fmt::format("topic {} was deleted", move.topic), ExitCode::kNotFound);
    }
    move.replicas.assign(state->second.replicas().begin(), state->second.replicas().end());
    for (const int32_t id : state->second.adding_replicas()) {
      std::erase(move.replicas, id);
    }
  }
  const absl::Status status = WriteAtomicFile(path, MovesFileText(moves), {});
  if (!status.ok()) {
    return context.Refuse(std::string(status.message()) + "; nothing was changed",
                          ExitCode::kFailed);
  }
  context.err << Format("to roll back, run: kvorumctl partition reassign --file {}\n", path);
  return ExitCode::kOk;
}

ExitCode Reassign(const CommandContext& context, const ReassignArgs& args) {
  if (args.proposes) {
    return ProposeMoves(context, args.proposal);
  }
  const std::optional<std::vector<Move>> moves = ReadMoves(context, args);
  if (!moves.has_value()) {
    return ExitCode::kUsage;
  }
  if (moves->empty()) {
    return args.file.empty() ? context.Refuse("MOVES is required, or --file, or --propose")
                             : context.LeaveUnchanged("nothing to move");
  }
  const bool saves = !args.rollback_file.empty();
  if (std::error_code ignored; saves && std::filesystem::exists(args.rollback_file, ignored)) {
    return context.Refuse(args.rollback_file +
                          " exists and may be the only record of the original replicas; choose "
                          "another --rollback-file");
  }
  const MoveRequest request = MakeMoveRequest(context, args, *moves);
  ExitCode code = saves || !args.file.empty() || args.throttle > 0
                      ? ValidateAllMoves(context, args, request)
                      : ExitCode::kOk;
  if (code == ExitCode::kOk && saves && !context.dry_run) {
    code = SaveRollbackFile(context, args.rollback_file, *moves);
  }
  if (code != ExitCode::kOk) {
    return code;
  }
  if (args.throttle > 0) {
    return ReassignWithThrottle(context, *moves, args.throttle);
  }
  code = Finish(context, context.client->AlterPartitionReassignments(request),
                [&](const MoveResponse::Result& result) {
                  const v1::PartitionInfo& partition = result.partition();
                  return fmt::format("topic {} partition {}: replicas {} adding {} removing {}{}",
                                     result.topic_name(), result.partition_index(),
                                     ReplicasText(partition), IdsText(partition.adding_replicas()),
                                     IdsText(partition.removing_replicas()),
                                     context.dry_run ? " (dry run)" : "");
                });
  const bool waits = context.waits_until_finished && !context.dry_run && !args.cancel;
  return code == ExitCode::kOk && waits ? AwaitMoves(context, *moves) : code;
}

ExitCode ShowReassignments(const CommandContext& context, const ReassignArgs& args) {
  const auto answer =
      ListReassignments(context, args.topic, context.waits_until_finished ? INT_MAX : args.limit);
  std::vector<Move> moves;
  for (int i = 0; answer.ok() && i < answer->reassignments_size(); ++i) {
    const v1::PartitionInfo& partition = answer->reassignments(i).partition();
    moves.push_back({answer->reassignments(i).topic_name(),
                     partition.partition_index(),
                     {partition.replicas().begin(), partition.replicas().end()}});
    for (const int32_t id : partition.removing_replicas()) {
      std::erase(moves.back().replicas, id);
    }
  }
  const ExitCode code = PrintList(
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
  return context.waits_until_finished && !moves.empty() ? AwaitMoves(context, moves) : code;
}

void AddThrottleFlag(CLI::App& reassign, ReassignArgs& args) {
  const auto parse = [&args](const std::string& text) {
    args.throttle = ParseRate(text).value_or(0);
    if (args.throttle <= 0) {
      throw CLI::ValidationError("--throttle", "give a rate such as 100MB/s or 64MiB/s");
    }
  };
  reassign
      .add_option_function<std::string>(
          "--throttle", parse,
          "Limit the copying to and from each broker until these moves end, for example 100MB/s")
      ->excludes("--cancel");
}

void AddProposalFlags(CLI::App& reassign, ReassignArgs& args) {
  CLI::Option* propose = reassign.add_flag(
      "--propose", args.proposes,
      "Propose moves that balance replicas, racks and leaders, without changing anything");
  propose->excludes("MOVES", "--file", "--cancel", "--rollback-file", "--throttle");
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

void AddReassignCommands(CLI::App& app, CommandContext& context) {
  CLI::App& partition = *app.get_subcommand("partition");
  const auto args = std::make_shared<ReassignArgs>();
  CLI::App* reassign = AddVerb(partition, context, "reassign",
                               "Move replicas to other brokers, or cancel a move. With --wait "
                               "finished, show the progress until all moves are complete",
                               Reassign, args);
  reassign
      ->add_option("MOVES", args->moves,
                   "Specify each move as TOPIC:PARTITION=BROKER,BROKER with the preferred leader "
                   "first, or as TOPIC:PARTITION with --cancel")
      ->check([](const std::string& text) {
        return ParseMove(text).has_value() ? ""
                                           : text +
                                                 " is not TOPIC:PARTITION or TOPIC:PARTITION="
                                                 "BROKER,BROKER, for example orders:0=4,5,6";
      });
  reassign
      ->add_option("--file", args->file,
                   "Read the moves from a JSON file in the format of --propose or "
                   "kafka-reassign-partitions, or - for standard input. If any move is invalid, "
                   "none starts")
      ->excludes("MOVES");
  reassign->add_flag("--cancel", args->cancel, "Cancel the move and restore the previous replicas");
  reassign
      ->add_option("--rollback-file", args->rollback_file,
                   "First save the current replicas in this new file, in the format of --file")
      ->excludes("--cancel");
  reassign->add_flag("--keep-replication-factor", args->keep_factor,
                     "Reject moves that change the replication factor");
  AddThrottleFlag(*reassign, *args);
  AddDryRunFlag(*reassign, context);
  AddProposalFlags(*reassign, *args);

  CLI::App* list = AddVerb(partition, context, "reassignments",
                           "List the running reassignments and their progress. With --wait "
                           "finished, then wait until they are complete",
                           ShowReassignments, args);
  list->add_option("TOPIC,--topic", args->topic, "Show only this topic");
  list->add_option("--limit", args->limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

}  // namespace kvorum::client::cli
