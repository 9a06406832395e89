#include "client/cli/commands/quorum_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "client/cli/connection.h"
#include "client/cli/generations.h"
#include "client/cli/handshake.h"
#include "client/cli/node_call.h"
#include "client/common/health/health.h"
#include "kvorum/v1/cluster.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

// The longest time that an unresponsive controller can delay the command.
constexpr std::chrono::milliseconds kNodeTimeout{2000};
constexpr int kMaxRounds = 4;
// A leader counts a voter for 1.5 fetch timeouts; this is that time with the default timeout.
constexpr std::chrono::milliseconds kFetchCountsFor{2250};
constexpr std::chrono::milliseconds kSettleInterval{100};

void DescribeWaiting(const CommandContext& context, ControllerReply& reply) {
  const Result<v1::DescribeNodeResponse> node =
      AskNode(context, reply.endpoint, &v1::ClusterService::Stub::DescribeNode,
              v1::DescribeNodeRequest(), std::min(context.timeout, kNodeTimeout));
  if (!node.ok()) {
    return;
  }
  reply.has_brokers =
      std::any_of(node->kafka_brokers().begin(), node->kafka_brokers().end(),
                  [](const v1::BrokerPosition& broker) { return broker.offset() > 0; });
  if (node->has_kraft_directory()) {
    reply.is_moving = true;
    reply.silence = node->kraft_directory().is_handed_back() ? "handed back" : "waiting";
    reply.problem = node->advice();
  }
}

// Returns true if the controller names stuck loops, which explain why it has not answered.
bool DescribeStuck(const CommandContext& context, ControllerReply& reply) {
  constexpr std::chrono::milliseconds kDescribeTimeout{500};
  const Result<v1::DescribeNodeResponse> node =
      AskNode(context, reply.endpoint, &v1::ClusterService::Stub::DescribeNode,
              v1::DescribeNodeRequest(), std::min(context.timeout, kDescribeTimeout));
  if (!node.ok() || node->process().stuck_loops().empty()) {
    return false;
  }
  reply.stuck_node = *node;
  reply.problem = fmt::format("stuck: {}", fmt::join(node->process().stuck_loops(), ", "));
  return true;
}

ControllerReply AskController(const CommandContext& context, const std::string& endpoint,
                              bool prefers_leader = false) {
  ControllerReply word;
  word.endpoint = endpoint;
  const Result<v1::DescribeQuorumResponse> answer =
      context.client->DescribeQuorum({}, {.timeout = std::min(context.timeout, kNodeTimeout),
                                          .endpoint = endpoint,
                                          .prefers_leader = prefers_leader});
  if (answer.ok()) {
    word.answer = *answer;
    return word;
  }
  const CallError& error = answer.error();
  word.problem = ToText(error);
  word.is_empty = error.reason == v1::CLUSTER_NOT_INITIALIZED;
  if (word.is_empty) {
    word.silence = "empty data directory";
    DescribeWaiting(context, word);
  } else if (error.code == grpc::StatusCode::UNIMPLEMENTED) {
    word.silence = "not a client listener";
    word.problem = "this is not a client listener; check the port in --endpoints";
  } else {
    word.silence = error.from_server() ? error.reason_name : ConnectReason(endpoint);
    if (word.silence == kHangs && !DescribeStuck(context, word)) {
      if (std::string trouble = FindTlsTrouble(endpoint, context.tls); !trouble.empty()) {
        word.problem = std::move(trouble);
        word.silence = kTlsFails;
      }
    }
  }
  return word;
}

// Returns the client endpoints of the voters that an answer mentions but `words` does not cover.
std::vector<std::string> NamedButNotAsked(const std::vector<ControllerReply>& words) {
  std::set<int32_t> answered;
  std::set<std::string> asked;
  std::map<int32_t, std::string> named;
  for (const ControllerReply& word : words) {
    asked.insert(word.endpoint);
    if (word.answer.has_value()) {
      answered.insert(word.answer->header().node_id());
      for (const v1::ReplicaStatus& voter : word.answer->voters()) {
        if (!voter.client_endpoint().empty()) {
          named[voter.node_id()] = voter.client_endpoint();
        }
      }
    }
  }
  std::vector<std::string> endpoints;
  for (const auto& [node_id, endpoint] : named) {
    if (!answered.contains(node_id) && asked.insert(endpoint).second) {
      endpoints.push_back(endpoint);
    }
  }
  return endpoints;
}

// Adds the leader's answer, relayed by a follower, if the leader has not answered directly.
void AskThroughFollower(const CommandContext& context, std::vector<ControllerReply>& words) {
  std::set<int32_t> answered;
  for (const ControllerReply& word : words) {
    if (word.answer.has_value()) {
      if (word.answer->active_controller()) {
        return;
      }
      answered.insert(word.answer->header().node_id());
    }
  }
  const auto follower = std::ranges::find_if(words, [](const ControllerReply& word) {
    return word.answer.has_value() && word.answer->header().leader_id() >= 0;
  });
  if (follower == words.end()) {
    return;
  }
  ControllerReply relayed = AskController(context, follower->endpoint, /*prefers_leader=*/true);
  if (relayed.answer.has_value() && !answered.contains(relayed.answer->header().node_id())) {
    relayed.is_forwarded = true;
    words.push_back(std::move(relayed));
  }
}

// Returns true if there is a leader, and no voter's advertised address was given or has answered.
bool IsBehindProxy(const CommandContext& context, const QuorumReport& report) {
  const std::vector<std::string>& given = context.endpoints->configured();
  std::set<std::string> used(given.begin(), given.end());
  for (const ControllerReply& word : report.controllers()) {
    if (word.answer.has_value()) {
      used.insert(word.endpoint);
    }
  }
  return report.leader() != nullptr &&
         std::ranges::none_of(report.leader()->voters(), [&](const v1::ReplicaStatus& voter) {
           return used.contains(voter.client_endpoint());
         });
}

std::string ControllerEndpointOf(const v1::ReplicaStatus& voter) {
  return fmt::format("{}:{}", voter.controller_endpoint().host(),
                     voter.controller_endpoint().port());
}

// Probes the controller listeners of voters whose client endpoints are unknown, as happens when
// they have been down for a long time.
std::vector<ControllerReply> LookForTheRest(const QuorumReport& report) {
  std::vector<std::future<ControllerReply>> looks;
  if (report.newest() != nullptr) {
    for (const v1::ReplicaStatus& voter : report.newest()->voters()) {
      if (report.Find(voter) == nullptr && voter.has_controller_endpoint()) {
        looks.push_back(std::async(std::launch::async, [endpoint = ControllerEndpointOf(voter)] {
          const std::string reason = ConnectReason(endpoint);
          return ControllerReply{
              .endpoint = endpoint,
              .problem = "its client address is unknown; its controller-listener: " + reason,
              .silence = reason == kHangs ? "runs, client address unknown" : reason};
        }));
      }
    }
  }
  std::vector<ControllerReply> words;
  for (std::future<ControllerReply>& look : looks) {
    words.push_back(look.get());
  }
  return words;
}

// Removes duplicate answers from a node that was reached under two names.
void RemoveRepeated(std::vector<ControllerReply>& words) {
  std::set<std::pair<uint64_t, int32_t>> seen;
  std::erase_if(words, [&seen](const ControllerReply& word) {
    return word.answer.has_value() && !seen.emplace(word.answer->header().applied().generation(),
                                                    word.answer->header().node_id())
                                           .second;
  });
}

// Returns a key that orders answers by epoch and then by log length. The node id breaks ties, so
// that every caller picks the same answer.
auto Knowledge(const v1::DescribeQuorumResponse& answer) {
  return std::tuple(answer.header().leader_epoch(), answer.log_end_offset(),
                    -answer.header().node_id());
}

// Returns true if the leader's view of a voter may be about to change. `elapsed` is the time since
// the controllers were first asked.
bool IsUnsettled(const QuorumReport& report, std::chrono::milliseconds elapsed) {
  const auto conditions = health::ClassifyVoters(*report.leader());
  const auto& voters = report.leader()->voters();
  return std::any_of(voters.begin(), voters.end(), [&](const v1::ReplicaStatus& voter) {
    const health::VoterCondition condition = conditions.at(voter.node_id());
    if (condition == health::VoterCondition::kBadAddress) {
      return elapsed < kAddressRecheckTime;  // it may have restarted since the last check
    }
    const ControllerReply* word = report.Find(voter);
    if (condition == health::VoterCondition::kDown) {
      // Between a failed address check and its next fetch, a voter that has moved looks crashed.
      return word != nullptr && word->answer.has_value() && voter.last_heard_age_ms() >= 0 &&
             voter.last_heard_age_ms() < kFetchCountsFor.count();
    }
    // A voter that does not answer here is alive only if the leader has had contact with it since.
    return condition != health::VoterCondition::kBadDirectory && word != nullptr &&
           !word->answer.has_value() && voter.last_heard_age_ms() >= elapsed.count();
  });
}

// Asks the leader again until its view agrees with the other answers, because the leader needs a
// moment to notice that a voter has stopped or started.
void Settle(const CommandContext& context, std::chrono::steady_clock::time_point began,
            QuorumReport& report) {
  using std::chrono::steady_clock;
  const auto deadline = began + std::min(context.timeout, kFetchCountsFor + kNodeTimeout);
  auto asked_at = began;
  while (report.leader() != nullptr &&
         IsUnsettled(report,
                     std::chrono::duration_cast<std::chrono::milliseconds>(asked_at - began))) {
    const auto leader = std::find_if(
        report.controllers().begin(), report.controllers().end(),
        [&](const auto& word) { return word.answer && &*word.answer == report.leader(); });
    context.endpoints->Pause(steady_clock::now() + kSettleInterval);
    asked_at = steady_clock::now();
    ControllerReply newer = AskController(context, leader->endpoint,
                                          leader->is_forwarded || IsBehindProxy(context, report));
    newer.is_forwarded = leader->is_forwarded;
    report.Replace(newer);
    if (asked_at >= deadline) {
      return;
    }
  }
}

}  // namespace

QuorumReport::QuorumReport(std::vector<ControllerReply> controllers) {
  Add(std::move(controllers));
}

void QuorumReport::Add(std::vector<ControllerReply> controllers) {
  std::move(controllers.begin(), controllers.end(), std::back_inserter(controllers_));
  leader_ = nullptr;
  newest_ = nullptr;
  for (const ControllerReply& word : controllers_) {
    if (!word.answer.has_value()) {
      continue;
    }
    const v1::DescribeQuorumResponse& answer = *word.answer;
    if (answer.active_controller() &&
        (leader_ == nullptr || Knowledge(answer) > Knowledge(*leader_))) {
      leader_ = &answer;
    }
    if (newest_ == nullptr || Knowledge(answer) > Knowledge(*newest_)) {
      newest_ = &answer;
    }
  }
  newest_ = leader_ == nullptr ? newest_ : leader_;
}

void QuorumReport::Replace(const ControllerReply& word) {
  std::replace_if(
      controllers_.begin(), controllers_.end(),
      [&](const ControllerReply& old) {
        return old.endpoint == word.endpoint && old.is_forwarded == word.is_forwarded;
      },
      word);
  Add({});
}

void QuorumReport::TrustLeader() {
  const auto conditions = health::ClassifyVoters(*leader_);
  std::set<std::string> hidden;
  for (const v1::ReplicaStatus& voter : leader_->voters()) {
    if (conditions.at(voter.node_id()) == health::VoterCondition::kOk) {
      hidden.insert(voter.client_endpoint());
      const ControllerReply* word = Find(voter);
      hidden_count_ += word != nullptr && word->answer.has_value() ? 0 : 1;
    }
  }
  std::erase_if(controllers_, [&](const ControllerReply& word) {
    return !word.answer.has_value() && hidden.contains(word.endpoint);
  });
  Add({});
}

int QuorumReport::answer_count() const {
  return static_cast<int>(std::count_if(controllers_.begin(), controllers_.end(),
                                        [](const auto& word) { return word.answer.has_value(); }));
}

const ControllerReply* QuorumReport::Find(const v1::ReplicaStatus& voter) const {
  const ControllerReply* found = nullptr;
  for (const ControllerReply& word : controllers_) {
    if (word.answer.has_value() && word.answer->header().node_id() == voter.node_id()) {
      return &word;
    }
    if (!word.answer.has_value() && (word.endpoint == voter.client_endpoint() ||
                                     word.endpoint == ControllerEndpointOf(voter))) {
      found = &word;
    }
  }
  return found;
}

std::string QuorumReport::Health() const {
  if (exit_code() != ExitCode::kOk) {
    return newest_ == nullptr ? "unreachable" : "unhealthy";
  }
  const bool all_answer = answer_count() + hidden_count_ >= leader_->voters_size() &&
                          answer_count() == static_cast<int>(controllers_.size());
  return all_answer ? Assess().quorum().state() : health::kDegraded;
}

ExitCode QuorumReport::exit_code() const {
  if (leader_ != nullptr && Assess().quorum().state() != health::kUnavailable &&
      CompareGenerations(controllers_).kind != Generations::kRivals) {
    return ExitCode::kOk;
  }
  return newest_ == nullptr ? ExitCode::kUnavailable : ExitCode::kUnhealthy;
}

std::vector<ControllerReply> AskAtOnce(const CommandContext& context,
                                       const std::vector<std::string>& endpoints) {
  std::vector<std::future<ControllerReply>> calls;
  for (const std::string& endpoint : endpoints) {
    calls.push_back(std::async(std::launch::async,
                               [&context, endpoint] { return AskController(context, endpoint); }));
  }
  std::vector<ControllerReply> words;
  for (std::future<ControllerReply>& call : calls) {
    words.push_back(call.get());
  }
  return words;
}

QuorumReport AskControllers(const CommandContext& context) {
  const auto began = std::chrono::steady_clock::now();
  std::vector<ControllerReply> words;
  std::vector<std::string> next = context.endpoints->configured();
  // A follower reveals the leader, and the leader reveals the other voters.
  for (int round = 0; round < kMaxRounds && !next.empty(); ++round) {
    for (ControllerReply& word : AskAtOnce(context, next)) {
      words.push_back(std::move(word));
    }
    if (NamedButNotAsked(words).empty()) {
      AskThroughFollower(context, words);
    }
    next = NamedButNotAsked(words);
  }
  RemoveRepeated(words);
  QuorumReport report(std::move(words));
  report.Add(LookForTheRest(report));
  Settle(context, began, report);
  if (IsBehindProxy(context, report)) {
    report.TrustLeader();
  }
  return report;
}

}  // namespace kvorum::client::cli
