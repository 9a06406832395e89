#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "client/broker_session.h"
#include "client/cli/cli.h"
#include "client/cli/supervised_process.h"
#include "kvorum/dev/v1/trouble.pb.h"

namespace kvorum::client::cli {

// Starts a user's command for `broker check`, with KVORUM_ENDPOINTS added to `variables`. Its
// output goes to stderr, because stdout carries the report.
std::error_code StartCheckedCommand(const CommandContext& context, SupervisedProcess& process,
                                    const std::vector<std::string>& words,
                                    std::map<std::string, std::string> variables);

// Checks when a broker acknowledges writes, for `broker check --write`. It registers a follower
// that never replicates, so it needs no knowledge of the broker's protocol. Use from one thread.
class BrokerWriteCheck {
 public:
  using Report = Result<dev::v1::CheckBrokerResponse>;
  // Sends a notice about the broker. With NOTICE_STOPPING, it pauses briefly first.
  using Notify = std::function<Report(dev::v1::CheckBrokerRequest::Notice)>;

  // `command` is a shell command that writes one message. If it is empty, the points are optional.
  BrokerWriteCheck(const CommandContext& context, int32_t broker_id, std::string command,
                   Notify notify);

  // Runs the checks until the first failure, and then removes their topics and the follower.
  // REQUIRES: the broker is active, and no fault is.
  Report Run();
  bool has_failed() const { return has_failed_; }
  void AddPoints(dev::v1::CheckBrokerResponse& report) const;

 private:
  using Steady = std::chrono::steady_clock;
  enum Point {
    kWrites,
    kLeaderOnly,
    kWaitsForIsr,
    kCommittedIsr,
    kShrinksIsr,
    kCaughtUp,
    kMinIsr,
    kDefaultMinIsr,
  };

  void StartFollower(uint16_t port);
  void CreateTopics();
  void CheckLeader();
  void CheckShrinking();
  void CheckReturning();
  void CheckMinimum();
  void CheckLogEnds();
  void CleanUp();

  // Polls until `is_done` returns true. Returns false after `limit` or an error.
  bool Await(Steady::duration limit, const std::function<bool()>& is_done);
  // Runs the command once, and returns true if it succeeds within `limit`.
  bool Write(const std::string& topic, Steady::duration limit);
  // Sets min.insync.replicas of a topic, or the cluster's default if `topic` is empty. An empty
  // `value` deletes it. Returns when the broker has applied the change.
  void SetMinimum(const std::string& topic, const std::string& value);
  v1::WriteOptions AppliedByBroker() const;
  void Send(dev::v1::CheckBrokerRequest::Notice notice);
  // Records a verdict, unless the checks have ended. `failure` is the detail of a failed point.
  void Judge(Point point, bool has_passed, const std::string& failure);
  // Returns true if `result` is OK, and keeps the first error otherwise.
  template <typename Response>
  bool Check(const Result<Response>& result);
  bool is_over() const { return has_failed_ || error_.has_value(); }

  const CommandContext& context_;
  const int32_t broker_id_;
  const std::string command_;
  const Notify notify_;
  std::vector<dev::v1::CheckedPoint> points_;  // indexed by Point
  bool has_failed_ = false;
  std::optional<CallError> error_;
  dev::v1::CheckBrokerResponse report_;  // the latest

  std::optional<BrokerSession> follower_;
  // The broker is the only replica of the first topic, leads the second, and follows the third.
  std::string alone_, leading_, following_;
  Steady::duration patience_{};  // after which a write counts as not acknowledged
};

}  // namespace kvorum::client::cli
