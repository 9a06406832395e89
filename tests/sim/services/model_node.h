#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/client_call.h"
#include "tests/sim/controller_finder.h"
#include "tests/sim/services/recorded_claims.h"

namespace kvorum::sim {

// The clocks of nodes and controllers each drift this much at most, which keeps their rates within
// the 10% that guarantee X1 requires.
inline constexpr int kMaxServiceDriftPpm = 45'000;

// One process of a sharded service. It runs the C++ library's state machines with slow and failing
// callbacks, a drifting clock, and delayed or repeated calls. It polls instead of subscribing.
class ModelNode {
 public:
  struct Options {
    int actor = 0;
    int32_t id = -1;                // -1: ephemeral
    bool is_released = false;       // it uses only the fields that release 0.3 has
    bool accepts_standbys = false;  // otherwise it also reports no load, like release 0.4
    bool has_witness = false;
    double capacity = 0;
    bool prepares = false;
    int concurrency = 1;
    client::LeaseState::Terms terms;
    Duration longest_callback{};
    // The process sometimes pauses just before it applies a response, until its grants expire.
    // Random pauses almost never end while that response is still valid.
    bool pauses_at_responses = false;
    std::string transcript_name;  // if it is empty, the node writes no transcript
  };
  using OnGained = std::function<void(const ModelNode&, const client::Shard&, int64_t token)>;

  // Starts the process. The object must outlive the event queue's last event.
  ModelNode(World& world, Options options, Random random, OnGained on_gained);

  void Kill();
  void Stop();
  void PauseFor(Duration time) { paused_until_ = world_.queue.now() + time; }
  // Ends the faults of the callbacks and the calls.
  void Calm() { is_calm_ = true; }
  // Adds the current time and ownership to the transcript, even if the node is paused.
  void RecordState() { claims_.SetClock(LocalTime()); }

  const Options& options() const { return options_; }
  int32_t id() const { return id_; }
  bool is_running() const { return is_running_; }
  bool IsStandbyOf(const client::Shard& shard) const {
    return claims_.table().IsPreparedStandby(shard);
  }
  const std::string& transcript() const { return claims_.transcript(); }
  // Returns the partitions for which owns() is true.
  std::vector<client::Shard> Owned() const;

 private:
  using Table = client::PartitionTable;

  Duration LocalTime() const;
  // Runs `action` after `delay` and any pause, unless the process has ended.
  void Later(Duration delay, std::function<void()> action);
  Duration DrawCallDelay();
  template <typename Response>
  void Send(const controller::Command& command,
            std::function<void(const absl::StatusOr<Response>&)> then);
  void OnCallFailed(NodeId controller, const absl::Status& status);

  void Tick();
  void Register();
  void Heartbeat();
  void AddLoads();
  // Sends the witness's report, and repeats it for one lease.
  void ReportExit();
  void Renew(client::LeaseState::Renewal renewal);
  void Apply(const client::LeaseState::Renewal& renewal,
             const v1::ClaimPartitionsResponse& response);
  void StartCallbacks();
  void BeginCallback(const Table::Group& group, const Table::Task& task);
  void EndCallback(const Table::Group& group, Table::Task task);

  World& world_;
  const Options options_;
  Random random_;
  const OnGained on_gained_;
  const int64_t drift_ppm_;
  ControllerFinder finder_;
  RecordedClaims claims_;
  Uuid incarnation_;
  int32_t id_;
  int64_t epoch_ = -1;
  std::optional<v1::ClaimPartitionsRequest> exit_report_;  // for the last epoch that was renewed
  Duration loaded_until_{};
  std::map<Table::Group, int> busy_slots_;
  std::set<client::Shard> prepared_;
  std::set<client::Shard> open_;
  TimePoint paused_until_;
  bool is_running_ = true;
  bool is_calm_ = false;
};

}  // namespace kvorum::sim
