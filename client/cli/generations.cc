#include "client/cli/generations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace kvorum::client::cli {
namespace {

using View = v1::DescribeQuorumResponse;

// A restarted node names its last leader for a moment, without having applied that epoch.
bool HasLeader(const View& view) {
  const v1::ResponseHeader& header = view.header();
  return header.leader_id() >= 0 && header.applied().epoch() == header.leader_epoch();
}

// The controllers that share one history.
struct GenerationSide {
  std::vector<const View*> views;
  std::vector<std::string> endpoints;

  const View& newest() const { return *views.front(); }
  bool has_leader() const { return HasLeader(newest()); }
};

// Returns true if `a` knows or shows that `b` has another history.
bool Contradicts(const View& a, const View& b) {
  const v1::Position& ours = a.header().applied();
  const v1::Position& theirs = b.header().applied();
  return ours.generation() != theirs.generation() ||
         (ours.offset() < theirs.offset() && ours.epoch() > theirs.epoch()) ||
         (b.process_id() != 0 &&
          std::ranges::count(a.rivals(), b.process_id(), &v1::Rival::process_id) > 0);
}

// Returns the side of `view`, or null if it contradicts all. A follower may never have met the
// rival, so the side of its leader comes first.
GenerationSide* FindSide(std::vector<GenerationSide>& sides, const View& view) {
  GenerationSide* found = nullptr;
  for (GenerationSide& side : sides) {
    const v1::ResponseHeader& header = side.newest().header();
    const bool is_compatible = std::ranges::none_of(side.views, [&view](const View* other) {
      return Contradicts(view, *other) || Contradicts(*other, view);
    });
    if (is_compatible &&
        (found == nullptr || (header.leader_id() == view.header().leader_id() &&
                              header.leader_epoch() == view.header().leader_epoch()))) {
      found = &side;
    }
  }
  return found;
}

std::vector<GenerationSide> GroupByHistory(const std::vector<ControllerReply>& replies) {
  std::vector<const ControllerReply*> ranked;
  for (const ControllerReply& reply : replies) {
    if (reply.answer.has_value() && reply.answer->header().applied().generation() != 0) {
      ranked.push_back(&reply);
    }
  }
  std::ranges::stable_sort(ranked, std::greater(), [](const ControllerReply* reply) {
    return std::pair(reply->answer->active_controller(),
                     reply->answer->header().applied().offset());
  });
  std::vector<GenerationSide> sides;
  for (const ControllerReply* reply : ranked) {
    GenerationSide* found = FindSide(sides, *reply->answer);
    GenerationSide& side = found != nullptr ? *found : sides.emplace_back();
    side.views.push_back(&*reply->answer);
    side.endpoints.push_back(reply->endpoint);
  }
  return sides;
}

bool HasReplaced(const View& working, const View& old) {
  // A node that has yielded was leading, and may have writes of its own.
  if (HasLeader(old) || old.has_yielded_to() ||
      old.header().applied().generation() == working.header().applied().generation()) {
    return false;
  }
  // The survivor of `kvorumd recover` keeps its directory id.
  const auto& voters = working.voters();
  const bool has_survivor =
      std::find_first_of(voters.begin(), voters.end(), old.voters().begin(), old.voters().end(),
                         [](const auto& a, const auto& b) {
                           return a.directory_id() == b.directory_id();
                         }) != voters.end();
  return has_survivor || working.generation_summary().is_restored();
}

std::string DescribeSide(const GenerationSide& side) {
  const View& view = side.newest();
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
  if (view.has_yielded_to()) {
    text += fmt::format("; it stopped leading when node {} called it", view.yielded_to());
  }
  return text + ".";
}

}  // namespace

Generations CompareGenerations(const std::vector<ControllerReply>& replies) {
  const std::vector<GenerationSide> sides = GroupByHistory(replies);
  if (sides.size() < 2) {
    return {};
  }
  const auto working = std::ranges::find_if(sides, &GenerationSide::has_leader);
  bool are_replaced = working != sides.end();
  std::string problem = fmt::format("The controllers have {} different histories.", sides.size());
  for (const GenerationSide& side : sides) {
    problem += " " + DescribeSide(side);
    are_replaced =
        are_replaced && (&side == &*working || HasReplaced(working->newest(), side.newest()));
  }
  if (are_replaced) {
    return {Generations::kReplaced, problem,
            "A restore or a recovery has replaced those without a leader. Stop them, move their "
            "data directories aside, and add them again.",
            working->newest().header().applied().generation()};
  }
  return {Generations::kRivals, problem,
          "Save a backup of each, by naming only its controllers in --endpoints, with --stale if "
          "it has no leader. Decide which to keep. Stop the other controllers, move their data "
          "directories aside, and add them again."};
}

}  // namespace kvorum::client::cli
