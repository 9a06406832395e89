#include "client/cli/reassign/progress.h"

#include <algorithm>
#include <chrono>
#include <climits>
#include <set>

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kProgressInterval{500};
constexpr size_t kMaxTopicsReadSingly = 20;

ExitCode CheckTargetsReached(const CommandContext& context, const std::vector<Move>& moves) {
  const Result<PartitionStates> states = ReadPartitions(context, moves);
  if (!states.ok()) {
    return context.Fail(states.error());
  }
  ExitCode code = ExitCode::kOk;
  for (const Move& move : moves) {
    const auto state = states->find({move.topic, move.index});
    if (state == states->end() ||
        !std::ranges::is_permutation(state->second.replicas(), move.replicas)) {
      code = context.Refuse(Format("the move of {}:{} was cancelled or replaced, or its topic was "
                                   "deleted",
                                   move.topic, move.index),
                            ExitCode::kConflict);
    }
  }
  return code;
}

}  // namespace

Result<PartitionStates> ReadPartitions(const CommandContext& context,
                                       const std::vector<Move>& moves) {
  std::set<std::string> topics;
  for (const Move& move : moves) {
    topics.insert(move.topic);
  }
  PartitionStates states;
  for (const std::string& topic :
       topics.size() <= kMaxTopicsReadSingly ? topics : std::set<std::string>{""}) {
    v1::DescribePartitionsRequest request;
    if (!topic.empty()) {
      request.mutable_topic()->set_name(topic);
    }
    const auto answer = ListPartitions(context, request, INT_MAX);
    if (!answer.ok() && answer.error().code != grpc::StatusCode::NOT_FOUND) {
      return answer.error();
    }
    for (int i = 0; answer.ok() && i < answer->partitions_size(); ++i) {
      const v1::PartitionDescription& item = answer->partitions(i);
      states[{item.topic_name(), item.partition().partition_index()}] = item.partition();
    }
  }
  return states;
}

Result<v1::ListPartitionReassignmentsResponse> ListReassignments(const CommandContext& context,
                                                                 const std::string& topic,
                                                                 int limit) {
  using Response = v1::ListPartitionReassignmentsResponse;
  return CollectPages<Response>(
      limit,
      [&](const v1::PageRequest& page) {
        v1::ListPartitionReassignmentsRequest request;
        if (!topic.empty()) {
          request.mutable_topic()->set_name(topic);
        }
        *request.mutable_page() = page;
        return context.client->ListPartitionReassignments(std::move(request));
      },
      [](Response& all, const Response& page) {
        all.mutable_reassignments()->MergeFrom(page.reassignments());
        return all.reassignments_size();
      });
}

ExitCode AwaitMoves(const CommandContext& context, const std::vector<Move>& moves) {
  constexpr char kHowToResume[] =
      "the moves continue; wait again with 'kvorumctl partition reassignments --wait finished'";
  std::set<std::pair<std::string, int32_t>> awaited;
  for (const Move& move : moves) {
    awaited.emplace(move.topic, move.index);
  }
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  context.out.flush();
  for (std::string shown;;) {
    const auto running = ListReassignments(context, "", INT_MAX);
    if (!running.ok()) {
      PrintError(context.err, running.error(), kHowToResume);
      return ExitCodeFor(running.error());
    }
    size_t left = 0;
    int copying = 0;
    for (const auto& item : running->reassignments()) {
      if (awaited.contains({item.topic_name(), item.partition().partition_index()})) {
        ++left;
        copying += item.partition().adding_replicas_size() - item.caught_up_count();
      }
    }
    const std::string line = Format("{} of {} moves finished; new replicas catching up: {}\n",
                                    awaited.size() - left, awaited.size(), copying);
    context.err << (std::exchange(shown, line) == line ? "" : line);
    if (left == 0) {
      return CheckTargetsReached(context, moves);
    }
    const auto now = std::chrono::steady_clock::now();
    if (context.has_timeout_flag && now >= deadline) {
      return context.Refuse(Format("not finished after {}; {}", context.timeout_text, kHowToResume),
                            ExitCode::kTimedOut);
    }
    context.endpoints->Pause(now + kProgressInterval);
  }
}

}  // namespace kvorum::client::cli
