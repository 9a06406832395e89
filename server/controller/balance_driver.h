#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "kvorum/v1/balance.pb.h"
#include "server/base/time.h"
#include "server/controller/balance/balance_round.h"
#include "server/leader/leader_duty.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// Works towards the stored balancing goals in rounds. Each round is planned off the loop on an
// immutable image, and its decisions are validated again before they are appended. Owned by
// ActiveController; loop thread only. Deterministic.
class BalanceDriver final : public LeaderDuty {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;
  // Runs `work` on any thread, and afterwards `then` on the loop, but not inside this call.
  using Background = std::function<void(std::function<void()> work, std::function<void(Now)> then)>;

  BalanceDriver(Plan& plan, std::function<CommandContext(Now)> make_context)
      : plan_(plan), make_context_(std::move(make_context)) {}

  // Nothing is planned until this is set.
  void SetBackground(Background background) { background_ = std::move(background); }
  // Discards the soft state and fails the pending requests.
  void Stop() override;

  // These REQUIRE: the plan is started.
  TimePoint NextDeadline() const override;
  void HandleTimer(Now now) override;
  void BeforeCommand(Now now, const CommandRequest& command) override;
  void OnExecuted(const CommandRequest& command,
                  const google::protobuf::Message& response) override;
  void Describe(Now now, const v1::DescribeBalanceRequest& request,
                Done<v1::DescribeBalanceResponse> done);
  void CheckStop(const v1::CheckStopRequest& request, Done<v1::CheckStopResponse> done);
  // Fails if the sizes are not from the broker's current process.
  absl::Status NoteSizes(Now now, std::shared_ptr<const BrokerSizes> sizes);
  void ExpireSizes(Now now) { sizes_.Expire(now.now, plan_.latest()->brokers()); }
  // Returns how often Kafka brokers should be asked for their sizes, or nullopt if they should not.
  std::optional<Duration> SizesInterval(Now now) const;

  const SizeReports& sizes() const { return sizes_; }
  // Returns the status of the last round, or null if there is nothing to plan.
  const std::shared_ptr<const v1::BalanceStatus>& status() const { return status_; }

 private:
  struct Finished {
    std::shared_ptr<const v1::BalanceRecord> basis;  // the stored state that was planned on
    BalanceRound round;
  };

  bool HasWork() const;
  Duration RoundInterval() const;
  BalanceInput MakeInput(Now now, Plan::ImagePtr image);
  void BeginRound(Now now);
  void ApplyRound(Now now, BalanceRound round);
  // Calls `done` with the result of `compute`, which runs off the loop.
  template <typename Response, typename Compute>
  void Answer(Compute compute, Done<Response> done);

  Plan& plan_;
  const std::function<CommandContext(Now)> make_context_;
  Background background_;
  uint64_t next_id_ = 1;
  uint64_t round_id_ = 0;  // of the round in the background, or 0
  std::shared_ptr<Finished> finished_;
  TimePoint next_round_{};
  std::optional<TimePoint> last_described_;
  SizeReports sizes_;
  BalanceMemory memory_;
  std::shared_ptr<const v1::BalanceStatus> status_;
  std::map<uint64_t, std::function<void(absl::Status)>> pending_;  // fails a request
};

}  // namespace kvorum::controller
