#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/cli/cli.h"
#include "kvorum/v1/overview.pb.h"

namespace kvorum::client::cli {

// The silence of a controller that is there, but not for a caller with this TLS, or with none.
inline constexpr char kTlsFails[] = "TLS fails";

// One controller's own word, or why it gave none.
struct ControllerReply {
  std::string endpoint;
  std::optional<v1::DescribeQuorumResponse> answer;
  std::string problem;    // why there is no answer
  std::string silence;    // the same in a word or two: "refused", "no route"
  bool is_empty = false;  // it runs, but belongs to no cluster yet
};

// What every controller that can be asked says of the quorum, and whom to believe: the active
// controller of the highest epoch and nobody else, so that it does not matter who is asked.
class QuorumReport {
 public:
  explicit QuorumReport(std::vector<ControllerReply> controllers);
  QuorumReport(QuorumReport&&) = default;

  void Add(std::vector<ControllerReply> controllers);
  // Replaces the result for the same endpoint with a newer one.
  void Replace(const ControllerReply& word);

  const std::vector<ControllerReply>& controllers() const { return controllers_; }
  int answer_count() const;
  // The active controller's answer; nullptr: none has answered.
  const v1::DescribeQuorumResponse* leader() const { return leader_; }
  // The answer that knows most: the leader's if there is one. nullptr: nobody has answered.
  const v1::DescribeQuorumResponse* newest() const { return newest_; }
  // The word of that voter, by its id or else by where it is looked for; nullptr: it was
  // not asked.
  const ControllerReply* Find(const v1::ReplicaStatus& voter) const;

  // Returns the result of the health model.
  v1::HealthReport Assess() const;
  // Returns the JSON field `health`, which describes the controllers only: "healthy", "degraded",
  // "unhealthy" if writes fail, or "unreachable" if no controller answers.
  std::string Health() const;
  ExitCode exit_code() const;

 private:
  std::vector<ControllerReply> controllers_;
  const v1::DescribeQuorumResponse* leader_ = nullptr;  // both in controllers_
  const v1::DescribeQuorumResponse* newest_ = nullptr;
};

// Asks the endpoints given, then the voters that somebody names and that have not answered. All of
// a round at once: one that hangs must not hide the others.
QuorumReport AskControllers(const CommandContext& context);

// Returns the states, the fault tolerance, and each problem with its fix, on one line.
std::string Verdict(const QuorumReport& report);

// Returns the same on several lines, with a summary of the quorum and of the data plane.
std::string HealthText(const QuorumReport& report);

}  // namespace kvorum::client::cli
