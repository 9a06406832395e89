// What a million partitions cost, and how long the leaders of a failed broker's partitions take to
// be elsewhere: `build/release/bin/partition_bench`. In this process, by the code that the active
// controller and the committed image run, without disks and network (`--cluster`: three real
// controllers on loopback, with fsync).

#include <fmt/format.h>
#include <malloc.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "tests/bench/load.h"
#include "tests/bench/lone_leader.h"
#include "tests/bench/partition_cluster.h"

namespace kvorum::bench {
namespace {

constexpr int32_t kFailures = 9;  // the brokers that are fenced, one after the other: 0, 1, …

size_t HeapBytes() {
  malloc_trim(0);
  return mallinfo2().uordblks + mallinfo2().hblkhd;
}

void Line(const std::string& what, const std::string& value) {
  std::cout << fmt::format("{:<58}{:>16}\n", what, value) << std::flush;
}

// Fences some brokers and unfences each again: once is a few milliseconds, and so an accident. The
// first is told apart: since the controller was just elected, its plan shares all that it changes
// with the committed image, and so copies it.
void FenceSome(LoneLeader& bench, int32_t brokers) {
  const size_t bytes_before = bench.log().bytes();
  const int64_t records_before = bench.log().records();
  std::vector<double> leaders;
  std::vector<double> in_sync;
  std::vector<double> planned;
  std::vector<double> committed;
  std::vector<double> unfenced;
  for (int32_t id = 0; id < std::min(kFailures, brokers); ++id) {
    const BrokerLoad load = bench.topics().LoadOf(BrokerId(id));
    leaders.push_back(load.leaders);
    in_sync.push_back(load.in_sync);
    const auto start = std::chrono::steady_clock::now();
    bench.Beat(id, /*want_fence=*/true);
    planned.push_back(MillisSince(start));
    bench.Commit();
    committed.push_back(MillisSince(start));
    KVORUM_CHECK(bench.topics().LoadOf(BrokerId(id)).leaders == 0, "it still leads");
    const auto back = std::chrono::steady_clock::now();
    bench.Beat(id, /*want_fence=*/false);
    bench.Commit();
    unfenced.push_back(MillisSince(back));
  }
  const auto records = static_cast<double>(bench.log().records() - records_before);
  Line("fence: leaderships moved", fmt::format("{}", Median(leaders)));
  Line("fence: partitions changed", fmt::format("{}", Median(in_sync)));
  Line("fence: bytes of log per change",
       fmt::format("{:.1f} B", static_cast<double>(bench.log().bytes() - bytes_before) / records));
  const auto both = [](const std::vector<double>& values) {
    return fmt::format("{:.1f} ({:.1f}) ms", Median(values), values.front());
  };
  Line("fence (the first): planned, replayed and encoded after", both(planned));
  Line("fence (the first): applied to the committed image after", both(committed));
  Line("unfence: nothing is leaderless", fmt::format("{:.2f} ms", Median(unfenced)));
}

// Returns the memory of a copy of `topics` whose replicas are spread over `log_dirs` directories of
// each broker, or have no recorded directories if that is 0.
size_t BytesWithLogDirs(const TopicsImage& topics, int32_t log_dirs) {
  const size_t before = HeapBytes();
  TopicsImage copy;
  TopicsCursor cursor = topics.Records();
  for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
    if (record.has_topic()) {
      copy.Replay(record.topic(), Offset(0));
      continue;
    }
    v1::PartitionRecord& partition = *record.mutable_partition();
    for (int i = 0; log_dirs > 0 && i < partition.replicas_size(); ++i) {
      partition.add_directories(
          fmt::format("{:08}{:08}", partition.replicas(i), partition.partition_index() % log_dirs));
    }
    copy.Replay(partition, Offset(0));
  }
  return HeapBytes() - before;
}

int RunInProcess(const PartitionBenchOptions& options) {
  LoneLeader bench;
  bench.Elect();
  for (int32_t id = 0; id < options.brokers; ++id) {
    bench.Run(MakeRegistration(id));
    bench.Beat(id, /*want_fence=*/false);
    bench.Commit();
  }
  const size_t log_before = bench.log().bytes();
  TopicRequests requests(options, kPartitionsPerRequest - 1'000);
  const auto start = std::chrono::steady_clock::now();
  while (const auto request = requests.Next()) {
    bench.Run(*request);
  }
  const double created = MillisSince(start);
  const auto count = static_cast<double>(bench.topics().partition_count);
  std::cout << fmt::format(
      "in one process, without disks and network: {} partitions of {} replicas in {} topics, {} "
      "brokers\n\n",
      bench.topics().partition_count, options.replication_factor, bench.topics().by_id.size(),
      options.brokers);
  Line("create: planned and committed, per partition",
       fmt::format("{:.2f} us", created * 1000 / count));
  Line("log, per partition created",
       fmt::format("{:.1f} B", static_cast<double>(bench.log().bytes() - log_before) / count));

  const size_t both = HeapBytes();
  bench.Resign();  // the plan goes, the committed image stays
  const size_t one = HeapBytes();
  Line("memory: the leader's plan, per partition",
       fmt::format("{:.1f} B", static_cast<double>(both - one) / count));
  Line("memory: one image and all else, per partition",
       fmt::format("{:.1f} B", static_cast<double>(one) / count));
  bench.Elect();
  FenceSome(bench, options.brokers);
  for (const int32_t log_dirs : {0, 12}) {
    Line(fmt::format("memory with {} recorded log directories, per partition", log_dirs),
         fmt::format("{:.1f} B",
                     static_cast<double>(BytesWithLogDirs(bench.topics(), log_dirs)) / count));
  }
  return 0;
}

}  // namespace
}  // namespace kvorum::bench

int main(int argc, char** argv) {
  kvorum::bench::PartitionBenchOptions options;
  bool with_cluster = false;
  CLI::App app("The cost of many partitions, and of a broker that fails");
  app.add_option("--partitions", options.partitions, "in all")->check(CLI::Range(1, 10'000'000));
  app.add_option("--brokers", options.brokers, "registered and unfenced")
      ->check(CLI::Range(1, 10'000));
  app.add_option("--replication-factor", options.replication_factor, "of each partition")
      ->check(CLI::Range(1, 10));
  app.add_flag("--cluster", with_cluster, "three real controllers instead of this process");
  app.add_flag("--subscribers", options.with_subscribers, "each broker follows what it hosts")
      ->needs("--cluster");
  CLI11_PARSE(app, argc, argv);
  return with_cluster ? kvorum::bench::RunCluster(options) : kvorum::bench::RunInProcess(options);
}
