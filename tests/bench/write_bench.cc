// Measures writes and reads on three real controllers with fsync, and then on other systems or
// builds under the same load. Prints the medians over all rounds.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "tests/bench/systems/system.h"
#include "tests/bench/thread_costs.h"
#include "tests/support/cluster.h"

namespace kvorum::bench {
namespace {

const std::map<std::string, Work> kWorks = {{"put", Work::kPut},
                                            {"pipeline", Work::kPipeline},
                                            {"client", Work::kClient},
                                            {"client-unary", Work::kClientUnary},
                                            {"batch", Work::kBatch},
                                            {"read", Work::kRead},
                                            {"local-read", Work::kLocalRead}};

struct Options {
  int rounds = 3;
  double seconds = 3;
  std::vector<int> in_flight = {1, 16, 64, 256, 1000};
  std::vector<std::string> works = {"put", "pipeline"};
  std::vector<std::string> other_daemons;
  bool no_etcd = false;
  bool zookeeper = false;
  bool tls = false;
  bool threads = false;
};

struct Contender {
  std::string name;
  std::function<std::unique_ptr<System>()> start;
};

// Returns the systems to measure. The first is the baseline for ratios.
std::vector<Contender> Contenders(const Options& options) {
  std::vector<Contender> all;
  if (!options.no_etcd) {
    all.push_back({"etcd", &StartEtcd});
  }
#ifdef KVORUM_WITH_ZOOKEEPER
  if (options.zookeeper) {
    all.push_back({"zookeeper", &StartZooKeeper});
  }
#endif
  const auto add = [&](const std::string& name, const std::string& daemon) {
    all.push_back({name, [daemon, tls = options.tls] { return StartKvorum(daemon, tls); }});
  };
  for (const std::string& daemon : options.other_daemons) {
    add(std::filesystem::path(daemon).filename(), daemon);
  }
  add("kvorum", testing::Cluster::BinaryPath("kvorumd"));
  return all;
}

// All rounds of one point.
struct Cell {
  std::vector<double> per_second;
  std::vector<double> p50;
  std::vector<double> p99;
  uint64_t errors = 0;
  double answers = 0;
  std::map<std::string, ThreadCost> threads;
};
using Point = std::tuple<int, std::string, size_t>;  // in flight, work, contender
using Table = std::map<Point, Cell>;

void Measure(System& system, const Point& point, double seconds, Table& table) {
  const int in_flight = std::get<int>(point);
  const Work work = kWorks.at(std::get<std::string>(point));
  if (work == Work::kRead || work == Work::kLocalRead) {
    system.Run(Work::kPut, {.in_flight = kReadKeys, .warm_up = {}, .duration = {}});
  }
  const std::vector<pid_t> pids = system.pids();
  const std::vector<ThreadMeter> meters(pids.begin(), pids.end());
  const std::optional<LoadResult> result = system.Run(
      work, {.in_flight = in_flight,
             .channels = std::min(in_flight, 8),
             .duration = std::chrono::milliseconds(static_cast<int64_t>(seconds * 1000))});
  if (!result.has_value()) {
    return;
  }
  Cell& cell = table[point];
  const double keys = work == Work::kBatch ? kPutsPerBatch : 1;
  cell.per_second.push_back(result->per_second * keys);
  cell.p50.push_back(result->p50_ms);
  cell.p99.push_back(result->p99_ms);
  cell.errors += result->errors;
  cell.answers += static_cast<double>(result->answers) * keys;
  for (size_t i = 0; i < meters.size(); ++i) {
    for (const auto& [name, cost] : meters[i].Read()) {
      cell.threads[(i == 0 ? "leader: " : "both followers: ") + name].Add(cost);
    }
  }
}

std::string CostColumns(const ThreadCost& cost, double answers) {
  return fmt::format("{:>9.1f}{:>8.2f}{:>10.2f}", cost.cpu_us / answers, cost.sleeps / answers,
                     cost.preemptions / answers);
}

// Returns the ratio to the first contender on the same workload, or to its plain writes if it did
// not run that workload.
std::string Ratio(const Table& table, const Point& point) {
  const auto& [in_flight, work, contender] = point;
  auto other = table.find({in_flight, work, 0});
  if (other == table.end()) {
    other = table.find({in_flight, "put", 0});
  }
  return other == table.end() || contender == 0
             ? ""
             : fmt::format("{:.2f}",
                           Median(table.at(point).per_second) / Median(other->second.per_second));
}

void Print(const Options& options, const std::vector<Contender>& contenders, const Table& table) {
  fmt::print(
      "{}-byte values, fsync, 3 nodes on loopback{}; medians of {} rounds of {} s\n"
      "ratio: to {}; CPU, sleeps, preempted: of the three servers together, for one key\n\n"
      "{:>9} {:<13}{:<12}{:>8}{:>7}{:>8}{:>8}{:>7}{:>9}{:>8}{:>10}\n",
      Value().size(), options.tls ? ", Kvorum with TLS and ACLs" : "", options.rounds,
      options.seconds, contenders.front().name, "in flight", "work", "system", "keys/s", "ratio",
      "p50 ms", "p99 ms", "errors", "CPU us", "sleeps", "preempted");
  for (const auto& [point, cell] : table) {
    const auto& [in_flight, work, contender] = point;
    ThreadCost total;
    for (const auto& [name, cost] : cell.threads) {
      total.Add(cost);
    }
    fmt::print("{:>9} {:<13}{:<12}{:>8.0f}{:>7}{:>8.2f}{:>8.2f}{:>7}{}\n", in_flight, work,
               contenders[contender].name, Median(cell.per_second), Ratio(table, point),
               Median(cell.p50), Median(cell.p99), cell.errors, CostColumns(total, cell.answers));
    for (const auto& [name, cost] : cell.threads) {
      if (options.threads && cost.cpu_us > total.cpu_us / 200) {
        fmt::print("{:25}{:<48}{}\n", "", name, CostColumns(cost, cell.answers));
      }
    }
  }
}

int Main(const Options& options) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // as MakeChannels
  const std::vector<Contender> contenders = Contenders(options);
  Table table;
  for (int round = 0; round < options.rounds; ++round) {
    // Run one system at a time, because even an idle one uses a share of the CPU.
    for (size_t contender = 0; contender < contenders.size(); ++contender) {
      const std::unique_ptr<System> system = contenders[contender].start();
      for (const std::string& work : options.works) {
        for (const int in_flight : options.in_flight) {
          Measure(*system, {in_flight, work, contender}, options.seconds, table);
        }
      }
    }
  }
  Print(options, contenders, table);
  return 0;
}

}  // namespace
}  // namespace kvorum::bench

int main(int argc, char** argv) {
  kvorum::bench::Options options;
  CLI::App app("Throughput and latency of three controllers, beside etcd");
  app.add_option("--rounds", options.rounds, "measurements of each point")
      ->check(CLI::Range(1, 99));
  app.add_option("--seconds", options.seconds, "length of one measurement");
  app.add_option("--in-flight", options.in_flight, "requests in flight")->delimiter(',');
  app.add_option("--work", options.works, "what is measured (put,pipeline)")
      ->delimiter(',')
      ->check(CLI::IsMember(kvorum::bench::kWorks));
  app.add_option("--beside", options.other_daemons, "kvorumd of other builds, measured in turn")
      ->delimiter(',')
      ->check(CLI::ExistingFile);
  app.add_flag("--no-etcd", options.no_etcd, "leave etcd out");
#ifdef KVORUM_WITH_ZOOKEEPER
  app.add_flag("--zookeeper", options.zookeeper, "measure ZooKeeper's writes too");
#endif
  app.add_flag("--tls", options.tls, "Kvorum's connections are encrypted and its callers checked");
  app.add_flag("--threads", options.threads, "show what each thread costs");
  CLI11_PARSE(app, argc, argv);
  return kvorum::bench::Main(options);
}
