#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cpp/src/lease_state.h"
#include "server/controller/active_controller.h"

namespace kvorum::sim {

inline constexpr char kServiceTopic[] = "shards";
inline constexpr Duration kServiceLease = std::chrono::seconds(9);

inline Duration Seconds(double count) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(count));
}

// Returns KVORUM_SEEDS, or `usual` if that is not set.
uint64_t SeedCount(uint64_t usual = 1);

// One release of the application. It loads a shard in 1.5 s, and 16 shards at once.
struct Release {
  enum Fault : uint8_t {
    kNone,
    kLoadFails,
    kLoadKills,
    kOpeningKills,
    kServingKills,
    kLoadEndsNode
  };

  int version = 0;
  Fault fault = kNone;
  int32_t shard = -1;  // to which the fault applies; -1: all
  // If these are set, each process crashes after a time between them, in seconds.
  double shortest_life = 0;
  double longest_life = 0;
  double serving_time = 3;  // until kServingKills strikes, in seconds
};

// The optional mechanisms of a service.
struct Mechanisms {
  bool has_witnesses = false;
  bool has_standbys = false;
  bool levels_by_load = false;
};

class ServiceWorld;
class ServiceProcess;

// Restarts its process after each crash.
struct ServicePod {
  Release release;
  std::string name;
  double pause = 0;      // before a restart, in seconds; 0 selects Kubernetes' growing backoff
  bool renames = false;  // each process has a new name
  double backoff = 0;
  bool is_deleted = false;
  ServiceProcess* process = nullptr;

  bool IsProven() const;
};

// One process, which runs the C++ library's state machines as LeaseKeeper and Ownership do.
class ServiceProcess {
 public:
  ServiceProcess(ServiceWorld& world, ServicePod& pod);

  void Crash();
  void Stop();
  void SetCut(bool is_cut) { is_cut_ = is_cut; }
  void SetRelease(const Release& release) { release_ = release; }
  // Renews if the node's stream would deliver a change.
  void OnCommit(const Topic& topic);

  bool IsProven() const;
  bool Serves(int32_t shard) const { return open_.contains(shard); }

 private:
  using Table = client::PartitionTable;

  Duration Time() const;
  // Runs `action` and then the callbacks that are due, unless the process has ended.
  void Later(Duration delay, const std::function<void()>& action);
  void Exit();
  void Restart();
  void ReportExit();
  void AddLoads(v1::ClaimPartitionsRequest& request) const;
  void Wake();
  void StepAfter(Duration pause);
  void Step();
  void Register();
  void Send(const controller::Command& command,
            const std::function<void(const absl::StatusOr<controller::CommandReply>&)>& then);
  void OnRenewed(const client::LeaseState::Renewal& renewal,
                 const absl::StatusOr<controller::CommandReply>& reply);
  bool Has(Release::Fault fault, int32_t shard) const;
  void StartCallbacks();
  void Load(const Table::Group& group, const Table::Task& task);
  void Open(const Table::Task& task);
  void Finish(const Table::Group& group, const Table::Task& task, bool has_succeeded);

  ServiceWorld& world_;
  ServicePod& pod_;
  Release release_;
  const TimePoint start_;
  Table table_;
  client::LeaseState lease_;
  int32_t id_ = -1;
  int64_t epoch_ = -1;
  int64_t seen_epochs_ = 0;  // summarizes its partitions at the last commit
  int64_t timer_ = 0;        // only the newest timer starts a call
  std::map<Table::Group, int> busy_slots_;
  std::set<int32_t> open_;
  bool is_running_ = true;
  bool has_failed_ = false;
  bool is_cut_ = false;
  bool is_calling_ = false;
  bool is_due_ = false;
};

// One real controller whose log commits at once, the pods of one service, and a Deployment. It
// measures how long shards are unserved. A call takes 10 ms. Deterministic.
class ServiceWorld : private controller::LogAppender {
 public:
  // The figures since the last call of Mark, for the shards other than `poisonous`.
  struct Figures {
    double unserved_percent = 0;
    double longest_gap = 0;  // in seconds
    int crashes = 0;
    int loads = 0;
  };

  ServiceWorld(int pod_count, int shard_count, int levelling_delay_s, uint64_t seed,
               Mechanisms mechanisms = {});

  void Run(double seconds);
  // Returns false if `condition` is still false after that time.
  bool RunUntil(const std::function<bool()>& condition, double seconds);
  void After(Duration delay, std::function<void()> action);
  double Draw(double low, double high);

  // Starts the pods, and runs until their lives no longer count for a probation.
  const std::vector<ServicePod*>& StartService();
  // Replaces the pods with a surge of one, and a readiness probe every 2 s.
  void RollOut(const Release& release);
  bool IsRolledOut() const { return is_rolled_out_ && unserved_since_.empty(); }
  void StopController(double seconds);

  void Mark();
  Figures Measure() const;
  const std::vector<ServicePod*>& pods() const { return pods_; }
  // The sound shards that the controller has parked at some time.
  const std::set<int32_t>& parked_sound_shards() const { return parked_sound_; }
  v1::DataPlaneStatus Status() const;
  v1::TopicPlacement Placement() const;
  v1::PartitionOwner Owner(int32_t shard) const;
  const std::string& log() const { return log_; }

  std::optional<int32_t> poisonous;

 private:
  friend class ServiceProcess;

  Offset log_end_offset() const override { return log_end_; }
  void Append(Now /*now*/, Epoch /*epoch*/, int32_t record_count,
              std::shared_ptr<const std::string> /*payload*/) override {
    log_end_ += record_count;
  }
  void Commit();
  void AddPod(const Release& release);
  void StartProcess(ServicePod& pod);
  void ContinueRollOut(const Release& release);
  void NoteService(int32_t shard);

  const int pod_count_;
  const int shard_count_;
  const Mechanisms mechanisms_;
  Random random_;
  Now now_{TimePoint(std::chrono::seconds(1'000)), 5'000'000};
  std::multimap<TimePoint, std::function<void()>> events_;
  Offset log_end_{1};
  std::shared_ptr<const MetadataImage> committed_;
  controller::ActiveController controller_;
  std::string log_;

  std::deque<ServicePod> all_pods_;
  std::deque<ServiceProcess> processes_;
  std::vector<ServicePod*> pods_;  // those that are not deleted
  std::vector<ServiceProcess*> running_;
  int wanted_version_ = 0;
  bool is_rolled_out_ = false;

  TimePoint mark_;
  std::map<int32_t, TimePoint> unserved_since_;
  std::vector<Duration> gaps_;
  int crashes_ = 0;
  int loads_ = 0;
  std::set<int32_t> parked_sound_;
};

}  // namespace kvorum::sim
