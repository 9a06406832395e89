#include "tests/sim/tenants/tenant_run.h"

#include <algorithm>

#include "server/metadata/metadata_level.h"

namespace kvorum::sim {
namespace {

constexpr uint64_t kGenerationsSalt = 0x6b766f72756d0e7cULL;

SimOptions DrawGeneration(const SimOptions& run, uint64_t generation, int64_t generations) {
  using std::chrono::milliseconds;
  const uint64_t seed = run.seed ^ ((generation - 1) << 56);
  SimOptions options = DrawOptions(seed, run.fault_phase / generations, /*kafka=*/false);
  Random random(seed ^ (kGenerationsSalt + 1));
  options.print_events = run.print_events;
  options.tenants = true;
  options.generation = generation;
  // A jump needs a date after 2025, and more time between two restores than the clocks differ.
  options.wall_clock_lead = std::chrono::days(1200 + 30 * generation);
  options.bootstrap_metadata_level = kMaxMetadataLevel;
  options.etcd_slice = LogUniform(random, 1, 64);
  options.tenant_slice = static_cast<int32_t>(LogUniform(random, 1, 16));
  options.network.hold_permille =
      random.OneIn(1, 2) ? static_cast<uint32_t>(LogUniform(random, 10, 300)) : 0;
  // The members' batches in flight bound the pending replies of tenants, and this limit does not.
  options.max_pending_replies = std::max<size_t>(options.max_pending_replies, 1000);
  // A small native workload leaves the time to the tenants, and lets the leader be idle.
  options.judges_callers = false;
  options.workload.large_commands = false;
  options.workload.clients = options.brokers = 1;
  options.lock_clients = 0;
  options.filtered_subscribers = std::min(options.filtered_subscribers, 1);
  options.workload.mean_think_time = milliseconds(LogUniform(random, 200, 1000));
  if (random.OneIn(1, 4)) {
    // A member that is cut off for a moment needs a snapshot, while its writes still wait.
    options.snapshots.max_interval = milliseconds(LogUniform(random, 300, 1000));
    options.snapshots.max_kept = 1;
    options.snapshots.chunk_bytes = 16 << 10;
  }
  options.memory_capacity = random.OneIn(1, 8) ? LogUniform(random, 10'000, 200'000) : 0;
  if (random.OneIn(1, 2)) {
    options.network.delay_per_kib = std::chrono::microseconds(LogUniform(random, 400, 100'000));
  }
  return options;
}

}  // namespace

RunResult RunTenants(const SimOptions& options) {
  Random random(options.seed ^ kGenerationsSalt);
  const int64_t generations = random.OneIn(2, 3) ? 1 : random.Between(2, 3);
  TenantLineage lineage;
  RunResult total;
  for (int64_t i = 1; i <= generations; ++i) {
    const SimOptions drawn = DrawGeneration(options, static_cast<uint64_t>(i), generations);
    if (options.print_events) {
      fmt::print("generation {}: {}\nfaults={}\n", i, ToText(drawn), Nemesis::Describe(drawn.seed));
    }
    const RunResult result = Simulation(drawn, &lineage).Run();
    total.hash = total.hash * 31 + result.hash;
    total.events += result.events;
    total.committed += result.committed;
    total.marks.Add(result.marks);
    lineage.restored = lineage.backups[random.Below(lineage.backups.size())];
  }
  return total;
}

}  // namespace kvorum::sim
