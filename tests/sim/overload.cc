#include "tests/sim/overload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "server/base/check.h"
#include "server/metadata/metadata_level.h"
#include "tests/sim/client_call.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {
namespace {

struct OverloadScenario {
  std::string_view name;
  int brokers = 2;  // all but the first die
  int topics = 1;
  int partitions_per_topic = 10;
  Duration disk_time_per_kib{};     // on every controller
  Duration loop_time_per_record{};  // that a leader appends
  bool hangs_leader_disk = false;
};

constexpr std::array kOverloadScenarios = {
    // Each fence takes less than the disk stall timeout to write, but together they take longer.
    OverloadScenario{.name = "slow_disks",
                     .brokers = 13,
                     .partitions_per_topic = 130,
                     .disk_time_per_kib = std::chrono::milliseconds(600)},
    // Planning the whole fence takes longer than the fetch timeout.
    OverloadScenario{.name = "slow_loops",
                     .topics = 3,
                     .partitions_per_topic = 8000,
                     .loop_time_per_record = std::chrono::microseconds(70)},
    OverloadScenario{.name = "hung_disk",
                     .disk_time_per_kib = std::chrono::milliseconds(600),
                     .hangs_leader_disk = true},
};

// Returns the options of three voters with the default timeouts and without random faults.
SimOptions OverloadOptions(const OverloadScenario& scenario, uint64_t seed, bool print_events) {
  const NodeConfig defaults;
  SimOptions options;
  options.seed = seed;
  options.print_events = print_events;
  options.brokers = scenario.brokers;
  options.election_timeout = defaults.raft.election_timeout;
  options.fetch_timeout = defaults.raft.fetch_timeout;
  options.fetch_max_wait = defaults.raft.fetch_max_wait;
  options.request_timeout = defaults.raft.request_timeout;
  options.fetch_max_bytes = 1;  // one batch per fetch, as with the batches of a large fence
  options.broker_session_timeout = defaults.controller.broker_session_timeout;
  options.max_idle_interval = defaults.controller.max_idle_interval;
  options.max_pending_replies = defaults.controller.max_pending_replies;
  options.bootstrap_metadata_level = kMaxMetadataLevel;
  options.recent_batches_max_bytes = defaults.recent_batches_max_bytes;
  options.apply_max_bytes = defaults.apply_max_bytes;
  options.max_inflight_append_bytes = defaults.max_inflight_append_bytes;
  const publish::PublisherConfig streams;
  options.bookmark_interval = streams.bookmark_interval;
  options.stream_stall_timeout = streams.stall_timeout;
  options.stream_ahead_timeout = options.filter_linger = std::chrono::seconds(3);
  options.tail_max_bytes = options.filtered_tail_max_bytes = size_t{16} << 20;
  options.max_message_bytes = size_t{1} << 20;
  options.snapshots = {.max_log_bytes = defaults.snapshots.max_log_bytes,
                       .max_interval = defaults.snapshots.max_interval,
                       .retention_bytes = defaults.snapshots.retention_bytes,
                       .retention_age = defaults.snapshots.retention_age,
                       .max_kept = defaults.snapshots.max_kept,
                       .chunk_bytes = defaults.snapshots.chunk_bytes};
  options.max_turn_delay = std::chrono::microseconds(100);
  options.network = CalmNetwork();
  options.disk = CalmDisk();
  return options;
}

class OverloadRun {
 public:
  OverloadRun(const OverloadScenario& scenario, const SimOptions& options)
      : scenario_(scenario), simulation_(options), world_(simulation_.world()) {}

  // Returns true if L11 holds.
  bool Run() {
    StartCluster();
    for (int i = 0; i < scenario_.topics; ++i) {
      CreateTopic(fmt::format("topic-{}", i));
    }
    RunUntil([] { return false; }, std::chrono::seconds(2));  // lets the followers catch up

    const Epoch first_epoch = ActiveEpoch();
    const TimePoint start = world_.queue.now();
    Overload();
    // The next idle record meets the hung disk, and the stall timeout starts once it is replicated.
    const bool is_replaced =
        !scenario_.hangs_leader_disk ||
        RunUntil([&] { return ActiveEpoch() > first_epoch; }, std::chrono::seconds(2));
    const bool is_fenced =
        RunUntil([this] { return CountUnfenced() == 1; }, std::chrono::minutes(2));
    const Duration elapsed = world_.queue.now() - start;
    const int32_t elections = ActiveEpoch().value() - first_epoch.value();
    world_.checks->Sweep();

    const bool is_ok = is_replaced && is_fenced && !IsFenced(*simulation_.brokers().front()) &&
                       elections == (scenario_.hangs_leader_disk ? 1 : 0) &&
                       elapsed < 2 * world_.options.broker_session_timeout;
    fmt::print("{} seed={} elections={} unfenced={} elapsed_ms={}: {}\n", scenario_.name,
               world_.options.seed, elections, CountUnfenced(),
               std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count(),
               is_ok ? "passed" : "FAILED liveness: L11");
    return is_ok;
  }

 private:
  void StartCluster() {
    world_.network_faults = CalmNetwork();
    for (const auto& [id, machine] : world_.controllers) {
      machine->Start();
    }
    for (const auto& broker : simulation_.brokers()) {
      broker->Calm();
      broker->Start();
    }
    const bool is_up =
        RunUntil([this] { return CountUnfenced() == scenario_.brokers; }, std::chrono::minutes(1));
    KVORUM_CHECK(is_up, "only {} brokers became active", CountUnfenced());
  }

  void CreateTopic(const std::string& name) {
    v1::CreateTopicsRequest request;
    request.set_cluster_id(world_.options.cluster_id);
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name(name);
    topic.set_partition_count(scenario_.partitions_per_topic);
    topic.set_replication_factor(2);
    auto call = MakeCommandCall(world_, kFirstClientActor, world_.NewestLeader()->id().node,
                                std::move(request));
    call.on_leave = [](SimProcess&, const absl::StatusOr<controller::CommandReply>&) {};
    call.on_result = [](const CallResult<controller::CommandReply>&) {};
    StartCall(world_, random_, std::move(call));
    const bool is_created =
        RunUntil([&] { return world_.ghost.image()->topics().Find(name) != nullptr; },
                 std::chrono::seconds(10));
    KVORUM_CHECK(is_created, "topic {} was not created", name);
  }

  // Slows the controllers down and kills the brokers.
  void Overload() {
    for (const auto& [id, machine] : world_.controllers) {
      machine->disk_faults().delay_per_kib = scenario_.disk_time_per_kib;
    }
    loop_time_per_record_ = scenario_.loop_time_per_record;
    if (scenario_.hangs_leader_disk) {
      DiskFaults& disk = world_.NewestLeader()->machine().disk_faults();
      disk.min_delay = disk.max_delay = std::chrono::hours(1);
    }
    for (const auto& broker : simulation_.brokers()) {
      if (broker != simulation_.brokers().front()) {
        broker->Crash();
      }
    }
  }

  // Returns false if `limit` passes before `is_done` is true.
  bool RunUntil(const std::function<bool()>& is_done, Duration limit) {
    const TimePoint end = world_.queue.now() + limit;
    while (!is_done()) {
      SimProcess* leader = world_.NewestLeader();  // no process dies in these scenarios
      const Offset before = leader == nullptr ? Offset(0) : leader->node().core().log_end_offset();
      if (!world_.queue.RunNext(end)) {
        return false;
      }
      if (leader != nullptr) {
        // A turn takes no virtual time, so a pause after it accounts for its work.
        const Duration work = loop_time_per_record_ *
                              (leader->node().core().log_end_offset().value() - before.value());
        if (work > Duration::zero()) {
          leader->PauseUntil(world_.queue.now() + work);
        }
      }
    }
    return true;
  }

  // Returns the epoch of the last committed record.
  Epoch ActiveEpoch() const { return world_.ghost.end().epoch; }

  bool IsFenced(const BrokerModel& broker) const {
    const Broker* known = world_.ghost.image()->brokers().Find(BrokerId(broker.id()));
    return known == nullptr || known->is_fenced;
  }

  int64_t CountUnfenced() const {
    return std::ranges::count_if(simulation_.brokers(),
                                 [this](const auto& broker) { return !IsFenced(*broker); });
  }

  const OverloadScenario& scenario_;
  Simulation simulation_;
  World& world_;
  Random random_{world_.options.seed};
  Duration loop_time_per_record_{};
};

}  // namespace

std::vector<std::string> OverloadScenarios() {
  std::vector<std::string> names;
  names.reserve(kOverloadScenarios.size());
  for (const OverloadScenario& scenario : kOverloadScenarios) {
    names.emplace_back(scenario.name);
  }
  return names;
}

bool RunOverload(const std::string& name, const RunnerOptions& options) {
  const OverloadScenario& scenario =
      *std::ranges::find(kOverloadScenarios, name, &OverloadScenario::name);
  bool is_ok = true;
  for (uint64_t seed = options.base; seed < options.base + options.seeds; ++seed) {
    is_ok &= OverloadRun(scenario, OverloadOptions(scenario, seed, options.print_events)).Run();
  }
  return is_ok;
}

}  // namespace kvorum::sim
