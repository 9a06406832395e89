#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/cli.h"
#include "kvorum/v1/cluster.pb.h"
#include "kvorum/v1/overview.pb.h"

namespace kvorum::client::cli {

// The value of `silence` for a controller that is reachable but fails the TLS handshake.
inline constexpr char kTlsFails[] = "TLS fails";
// The leader repeats its address checks within this time.
inline constexpr std::chrono::milliseconds kAddressRecheckTime{700};

// One controller's answer, or the reason why there is none.
struct ControllerReply {
  std::string endpoint;
  std::optional<v1::DescribeQuorumResponse> answer;
  std::string problem;    // why there is no answer
  std::string silence;    // a short form of `problem`, such as "refused" or "no route"
  bool is_empty = false;  // it runs, but belongs to no cluster yet
  // These are set only with `is_empty`.
  bool is_moving = false;    // it runs in KRaft's directory, and `problem` says what it waits for
  bool has_brokers = false;  // Kafka brokers that have metadata fetch from it

  bool is_forwarded = false;  // a follower at `endpoint` has relayed the leader's answer

  // Set if there is no answer, but the controller has described itself without its node loop.
  std::optional<v1::DescribeNodeResponse> stuck_node{};
};

// The answers of all reachable controllers. Only the active controller with the highest epoch is
// authoritative, so the result does not depend on which endpoints were given.
class QuorumReport {
 public:
  explicit QuorumReport(std::vector<ControllerReply> controllers);
  QuorumReport(QuorumReport&&) = default;

  void Add(std::vector<ControllerReply> controllers);
  // Replaces the result for the same endpoint with a newer one.
  void Replace(const ControllerReply& word);
  // Relies on the leader's view of the healthy voters whose advertised addresses do not answer.
  void TrustLeader();
  // Returns the number of those voters, except any that have answered at another address.
  int hidden_count() const { return hidden_count_; }

  const std::vector<ControllerReply>& controllers() const { return controllers_; }
  int answer_count() const;
  // Returns the active controller's answer, or null if there is none.
  const v1::DescribeQuorumResponse* leader() const { return leader_; }
  // Returns the most up-to-date answer, preferably the leader's, or null if no controller answered.
  const v1::DescribeQuorumResponse* newest() const { return newest_; }
  // Returns the reply of `voter`, matched by id or else by endpoint, or null if it was not asked.
  const ControllerReply* Find(const v1::ReplicaStatus& voter) const;

  // Returns the result of the health model.
  v1::HealthReport Assess() const;
  // Returns the JSON field `health`, which describes the controllers only: "healthy", "degraded",
  // "unhealthy" if writes fail, or "unreachable" if no controller answers.
  std::string Health() const;
  ExitCode exit_code() const;

 private:
  std::vector<ControllerReply> controllers_;
  const v1::DescribeQuorumResponse* leader_ = nullptr;  // both point into controllers_
  const v1::DescribeQuorumResponse* newest_ = nullptr;
  int hidden_count_ = 0;
};

// Asks only `endpoints`, in parallel.
std::vector<ControllerReply> AskAtOnce(const CommandContext& context,
                                       const std::vector<std::string>& endpoints);

// Asks the given endpoints, and then any other voters that the answers mention. The requests of
// each round run in parallel, so that an unresponsive controller cannot hide the others. If the
// leader is unreachable from here, a follower relays its answer.
QuorumReport AskControllers(const CommandContext& context);

// Returns the states, the fault tolerance, and each problem with its fix, on one line.
std::string Verdict(const QuorumReport& report);

// Returns the same on several lines, with a summary of the quorum and of the data plane.
std::string HealthText(const QuorumReport& report);

}  // namespace kvorum::client::cli
