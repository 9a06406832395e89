// The first line of `status` and `quorum describe`.
#include <fmt/core.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

#include "client/cli/commands/quorum_report.h"
#include "client/cli/connection.h"

namespace kvorum::client::cli {
namespace {

using Voters = std::vector<const v1::ReplicaStatus*>;

int MajorityOf(const v1::DescribeQuorumResponse& quorum) { return quorum.voters_size() / 2 + 1; }

// "2", "2 or 3", "2, 3 or 4".
std::string Join(const std::vector<std::string>& items, const std::string& last) {
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    const bool is_last = i + 1 == items.size();
    text += (i == 0 ? "" : is_last ? " " + last + " " : ", ") + items[i];
  }
  return text;
}

// So many of them, any: "2 or 3", "2 of 3, 4 and 5".
std::string Choice(const std::vector<std::string>& items, size_t count) {
  if (count == 1) {
    return Join(items, "or");
  }
  return count >= items.size() ? Join(items, "and")
                               : fmt::format("{} of {}", count, Join(items, "and"));
}

std::string ClusterName(const v1::DescribeQuorumResponse& quorum) {
  return fmt::format("cluster {}: ", quorum.header().cluster_id());
}

// For a disk that is lost, and for nothing else: what it had promised is given up with it.
std::string ReplaceDiskText(int32_t node_id) {
  return fmt::format("only if its disk is lost: kvorumctl quorum replace-disk --node-id {}",
                     node_id);
}

// Voters whose disks have too little room.
std::vector<std::string> FindFull(const v1::DescribeQuorumResponse& leader) {
  std::vector<std::string> full;
  for (const v1::ReplicaStatus& voter : leader.voters()) {
    if (voter.disk() == v1::DISK_STATE_NO_ROOM) {
      full.push_back(fmt::format("{}", voter.node_id()));
    }
  }
  return full;
}

// What is wrong with a disk and what to do about it; empty: nothing that keeps it from counting.
std::string DiskTrouble(const v1::ReplicaStatus& voter) {
  const int32_t id = voter.node_id();
  switch (voter.disk()) {
    case v1::DISK_STATE_QUARANTINED:
      return fmt::format(
          "Node {} does not count: its disk lost something, which it fetches again -> if that "
          "lasts, check the disk",
          id);
    case v1::DISK_STATE_UNBORN:
      return fmt::format(
          "Node {} does not count yet: the others have not agreed on its disk -> start all "
          "controllers",
          id);
    case v1::DISK_STATE_FORGOTTEN:
      return fmt::format(
          "Node {} does not count: its disk was formatted anew -> mount the old one; {}", id,
          ReplaceDiskText(id));
    default:
      return "";
  }
}

// Why the leader does not hear that voter, as far as it shows from here.
std::string SilenceTrouble(const QuorumReport& report, const v1::ReplicaStatus& voter) {
  const ControllerWord* word = report.Find(voter);
  const int32_t id = voter.node_id();
  const int32_t leader_id = report.leader()->header().node_id();
  if (word != nullptr && word->is_empty) {
    return fmt::format("Node {} does not count: it runs on an empty disk -> mount the old one; {}",
                       id, ReplaceDiskText(id));
  }
  const std::string since = voter.last_heard_age_ms() < 0
                                ? fmt::format("since node {} leads", leader_id)
                                : "for " + AgeText(voter.last_heard_age_ms());
  if (word != nullptr && word->answer.has_value()) {
    return fmt::format(
        "Node {} runs, but node {} has not heard it {} -> check the way between them", id,
        leader_id, since);
  }
  return fmt::format("Node {} has been silent {} -> {} it; {}", id, since,
                     word != nullptr && word->silence == kHangs ? "restart" : "start",
                     ReplaceDiskText(id));
}

// Who does not count for the leader: disks first, then who has been silent for longest.
std::vector<std::string> Troubles(const QuorumReport& report) {
  const v1::DescribeQuorumResponse& leader = *report.leader();
  std::vector<std::string> troubles;
  Voters others;
  for (const v1::ReplicaStatus& voter : leader.voters()) {
    if (std::string trouble = DiskTrouble(voter); !trouble.empty()) {
      troubles.push_back(std::move(trouble));
    } else if (voter.node_id() != leader.header().node_id()) {
      others.push_back(&voter);
    }
  }
  std::sort(others.begin(), others.end(), [](const auto* a, const auto* b) {
    const auto age = [](const v1::ReplicaStatus& voter) {
      return static_cast<uint64_t>(voter.last_heard_age_ms());  // -1, never, is the longest
    };
    return age(*a) > age(*b);
  });
  int silent = 0;
  if (leader.has_failures_tolerated_now()) {
    silent = leader.voters_size() - MajorityOf(leader) - leader.failures_tolerated_now() -
             static_cast<int>(troubles.size());
  }
  for (const v1::ReplicaStatus* voter : others) {
    if (silent-- > 0) {
      troubles.push_back(SilenceTrouble(report, *voter));
    } else if (const ControllerWord* word = report.Find(*voter);
               word != nullptr && !word->answer.has_value()) {
      troubles.push_back(fmt::format("Node {} works, but does not answer here ({})",
                                     voter->node_id(), word->silence));
    }
  }
  return troubles;
}

std::string VerdictOfLeader(const QuorumReport& report) {
  const v1::DescribeQuorumResponse& leader = *report.leader();
  std::string text =
      ClusterName(leader) + (MayGrow(leader) ? "writes work" : "ONLY DELETIONS WORK");
  if (leader.has_failures_tolerated_now()) {
    const int may_fail = std::max(0, leader.failures_tolerated_now());
    text += fmt::format("; {} more controller{} may fail", may_fail, may_fail == 1 ? "" : "s");
  }
  if (const std::vector<std::string> full = FindFull(leader); !full.empty()) {
    text += fmt::format(
        ". No room on the disk{} of {} -> delete there what is not Kvorum's, or enlarge {}",
        full.size() == 1 ? "" : "s", Join(full, "and"), full.size() == 1 ? "it" : "them");
  }
  for (const std::string& trouble : Troubles(report)) {
    text += ". " + trouble;
  }
  return text;
}

// Somebody follows a leader that does not answer here: nothing is known of the quorum, and it may
// well work.
std::string VerdictOfHearsay(const QuorumReport& report) {
  const v1::DescribeQuorumResponse& newest = *report.newest();
  std::vector<std::string> followers;
  int32_t leader_id = -1;
  for (const ControllerWord& word : report.controllers()) {
    if (word.answer.has_value() && word.answer->header().leader_id() >= 0 &&
        word.answer->header().leader_id() != word.answer->header().node_id() &&
        word.answer->header().leader_epoch() == newest.header().leader_epoch()) {
      leader_id = word.answer->header().leader_id();
      followers.push_back(fmt::format("{}", word.answer->header().node_id()));
    }
  }
  for (const v1::ReplicaStatus& voter : newest.voters()) {
    const ControllerWord* word = report.Find(voter);
    if (voter.node_id() == leader_id && (word == nullptr || !word->answer.has_value())) {
      return fmt::format(
          "{}node {} leads, by the word of {}, but does not answer here ({}) -> ask "
          "from where it can be reached",
          ClusterName(newest), leader_id, Join(followers, "and"),
          word == nullptr ? "address unknown" : word->silence);
    }
  }
  return "";
}

// How many of the voters can elect a leader, who cannot, and what would help.
std::string VerdictWithoutLeader(const QuorumReport& report) {
  const v1::DescribeQuorumResponse& newest = *report.newest();
  std::vector<std::string> states;
  std::vector<std::string> down;
  std::vector<std::string> empty;
  int able = 0;
  for (const v1::ReplicaStatus& voter : newest.voters()) {
    const ControllerWord* word = report.Find(voter);
    const std::string id = fmt::format("{}", voter.node_id());
    if (word != nullptr && word->answer.has_value()) {
      able += word->answer->quarantined() ? 0 : 1;
      states.push_back(id + (word->answer->quarantined() ? " (quarantined)" : " (answers)"));
      continue;
    }
    states.push_back(
        fmt::format("{} ({})", id, word == nullptr ? "address unknown" : word->silence));
    (word != nullptr && word->is_empty ? empty : down).push_back(id);
  }
  const int needed = MajorityOf(newest);
  if (able >= needed) {
    return fmt::format(
        "{}WRITES WAIT. {} of {} controllers answer, and none leads yet -> ask again "
        "in a few seconds; if it stays so, see their logs",
        ClusterName(newest), able, newest.voters_size());
  }
  std::string text = fmt::format("{}WRITES STOPPED. {} of {} controllers {}, {} are needed: {}",
                                 ClusterName(newest), able, newest.voters_size(),
                                 able == 1 ? "answers" : "answer", needed, fmt::join(states, ", "));
  const auto missing = static_cast<size_t>(needed - able);
  if (!down.empty()) {
    text += " -> start " + Choice(down, missing);
  }
  if (down.size() < missing && !empty.empty()) {
    text += " -> mount the old disk of " + Choice(empty, missing - down.size());
  }
  return text;
}

std::string VerdictOfSilence(const QuorumReport& report) {
  std::vector<std::string> states;
  bool all_are_empty = true;
  bool has_tls_trouble = false;
  for (const ControllerWord& word : report.controllers()) {
    all_are_empty = all_are_empty && word.is_empty;
    has_tls_trouble = has_tls_trouble || word.silence == kTlsFails;
    states.push_back(fmt::format("{} ({})", word.endpoint, word.silence));
  }
  if (all_are_empty) {
    return fmt::format(
        "no cluster yet: {} wait{} to be told theirs -> for a new cluster run 'kvorumctl cluster "
        "init'",
        states.size() == 1 ? "one controller" : "the controllers", states.size() == 1 ? "s" : "");
  }
  return fmt::format(
      "no controller answers: {} -> {}", fmt::join(states, ", "),
      has_tls_trouble ? "see 'kvorumctl tls check'" : "start them, or check --endpoints");
}

}  // namespace

bool MayGrow(const v1::DescribeQuorumResponse& leader) {
  const auto full = static_cast<int>(FindFull(leader).size());
  return full == 0 || leader.voters_size() - full >= MajorityOf(leader);
}

std::string Verdict(const QuorumReport& report) {
  if (report.newest() == nullptr) {
    return PlainText(VerdictOfSilence(report));
  }
  if (report.leader() != nullptr) {
    return PlainText(VerdictOfLeader(report));
  }
  const std::string hearsay = VerdictOfHearsay(report);
  return PlainText(hearsay.empty() ? VerdictWithoutLeader(report) : hearsay);
}

}  // namespace kvorum::client::cli
