#include "client/cli/reassign/throttled.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <climits>
#include <set>

#include "client/cli/balance/status_text.h"
#include "client/cli/cli.h"

namespace kvorum::client::cli {
namespace {

// Returns true if one of `moves` is stored, but its brokers have not applied the throttle yet.
Result<bool> AwaitsThrottles(const CommandContext& context, const std::vector<Move>& moves) {
  const auto stored = context.client->DescribeBalance({});
  if (!stored.ok()) {
    return stored.error();
  }
  const auto started = ListReassignments(context, "", INT_MAX);
  if (!started.ok()) {
    return started.error();
  }
  std::set<std::pair<std::string, int32_t>> waiting;
  for (const auto& move : stored->status().running()) {
    waiting.emplace(move.topic(), move.partition_index());
  }
  for (const auto& item : started->reassignments()) {
    waiting.erase({item.topic_name(), item.partition().partition_index()});
  }
  return std::ranges::any_of(
      moves, [&](const Move& move) { return waiting.contains({move.topic, move.index}); });
}

ExitCode AwaitThrottledStart(const CommandContext& context, const std::vector<Move>& moves) {
  constexpr std::chrono::milliseconds kInterval{200};
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  while (true) {
    const Result<bool> waits = AwaitsThrottles(context, moves);
    if (!waits.ok() || !*waits) {
      return waits.ok() ? ExitCode::kOk : context.Fail(waits.error());
    }
    const auto now = std::chrono::steady_clock::now();
    if ((context.has_timeout_flag || !context.waits_until_finished) && now >= deadline) {
      return context.Refuse(
          "the moves still wait for their brokers to apply the throttle; see 'kvorumctl balance "
          "status'",
          ExitCode::kTimedOut);
    }
    context.endpoints->Pause(now + kInterval);
  }
}

}  // namespace

ExitCode ReassignWithThrottle(const CommandContext& context, const std::vector<Move>& moves,
                              int64_t rate) {
  v1::AlterBalanceRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  v1::BalanceChange::Reassign& reassign = *request.mutable_change()->mutable_reassign();
  reassign.set_rate_bytes_per_second(rate);
  for (const Move& move : moves) {
    auto& item = *reassign.add_partitions();
    item.set_topic(move.topic);
    item.set_partition_index(move.index);
    item.mutable_replicas()->Assign(move.replicas.begin(), move.replicas.end());
  }
  ExitCode code = FinishWrite(
      context, context.client->AlterBalance(request),
      fmt::format("{} {} partitions at up to {}/s", context.dry_run ? "would move" : "moving",
                  moves.size(), DecimalBytesText(rate)));
  // Like an unthrottled reassignment, the moves can be listed and cancelled once this returns.
  if (code == ExitCode::kOk && !context.dry_run) {
    code = AwaitThrottledStart(context, moves);
  }
  return code == ExitCode::kOk && context.waits_until_finished && !context.dry_run
             ? AwaitMoves(context, moves)
             : code;
}

}  // namespace kvorum::client::cli
