#include "client/cli/generations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

namespace kvorum::client::cli {
namespace {

struct GenerationSide {
  const v1::DescribeQuorumResponse* newest = nullptr;
  std::vector<std::string> endpoints;

  // A restarted node names its last leader for a moment, without having applied that epoch.
  bool has_leader() const {
    const v1::ResponseHeader& header = newest->header();
    return header.leader_id() >= 0 && header.applied().epoch() == header.leader_epoch();
  }
};

std::map<uint64_t, GenerationSide> GroupByGeneration(const std::vector<ControllerReply>& replies) {
  const auto rank = [](const v1::DescribeQuorumResponse& answer) {
    return std::pair(answer.active_controller(), answer.header().applied().offset());
  };
  std::map<uint64_t, GenerationSide> sides;
  for (const ControllerReply& reply : replies) {
    if (reply.answer.has_value() && reply.answer->header().applied().generation() != 0) {
      GenerationSide& side = sides[reply.answer->header().applied().generation()];
      side.endpoints.push_back(reply.endpoint);
      if (side.newest == nullptr || rank(*reply.answer) > rank(*side.newest)) {
        side.newest = &*reply.answer;
      }
    }
  }
  return sides;
}

bool HasReplaced(const v1::DescribeQuorumResponse& working, const v1::DescribeQuorumResponse& old) {
  // The survivor of `kvorumd recover` keeps its directory id, and earlier releases send no summary.
  const auto& voters = working.voters();
  const bool has_survivor =
      std::find_first_of(voters.begin(), voters.end(), old.voters().begin(), old.voters().end(),
                         [](const auto& a, const auto& b) {
                           return a.directory_id() == b.directory_id();
                         }) != voters.end();
  return has_survivor || !working.has_generation_summary() ||
         working.generation_summary().is_restored();
}

std::string DescribeSide(const GenerationSide& side) {
  const v1::DescribeQuorumResponse& view = *side.newest;
  std::vector<int32_t> voters;
  for (const v1::ReplicaStatus& voter : view.voters()) {
    voters.push_back(voter.node_id());
  }
  std::string text = fmt::format("At {}: {} leader; voters: {}", fmt::join(side.endpoints, ","),
                                 side.has_leader() ? "a" : "no", fmt::join(voters, ","));
  if (const v1::GenerationSummary& summary = view.generation_summary();
      summary.last_commit_time_ms() > 0) {
    text += fmt::format("; brokers: {}; topics: {}; last commit: {}", summary.broker_count(),
                        summary.topic_count(), TimeText(summary.last_commit_time_ms()));
  }
  if (const int64_t rest = view.log_end_offset() - view.header().applied().offset();
      rest > 0 && !side.has_leader()) {
    text +=
        fmt::format("; {} further records, which can hold more topics, wait for a leader", rest);
  }
  return text + ".";
}

}  // namespace

Generations CompareGenerations(const std::vector<ControllerReply>& replies) {
  const std::map<uint64_t, GenerationSide> sides = GroupByGeneration(replies);
  if (sides.size() < 2) {
    return {};
  }
  const auto working =
      std::ranges::find_if(sides, [](const auto& one) { return one.second.has_leader(); });
  bool are_replaced = working != sides.end();
  std::string problem = fmt::format("The controllers belong to {} generations.", sides.size());
  for (const auto& [generation, side] : sides) {
    problem += " " + DescribeSide(side);
    are_replaced = are_replaced &&
                   (generation == working->first ||
                    (!side.has_leader() && HasReplaced(*working->second.newest, *side.newest)));
  }
  if (are_replaced) {
    return {Generations::kReplaced, problem,
            "A restore or a recovery has replaced those without a leader. Stop them, move their "
            "data directories aside, and add them again.",
            working->first};
  }
  return {Generations::kRivals, problem,
          "Save a backup of each, by naming only its controllers in --endpoints, and decide which "
          "to keep. "
          "Stop the other controllers, move their data directories aside, and add them again."};
}

}  // namespace kvorum::client::cli
