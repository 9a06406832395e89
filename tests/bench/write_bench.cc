// Measures writes and reads on three real controllers with fsync, and then on other systems or
// builds under the same load. Prints the medians over all rounds.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "tests/bench/contender_flags.h"
#include "tests/bench/systems/contenders.h"
#include "tests/bench/systems/system.h"
#include "tests/bench/thread_costs.h"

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
  ContenderOptions contenders;
  bool threads = false;
};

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
  std::vector<ThreadMeter> meters;
  for (const Member& member : system.members()) {
    meters.emplace_back(member.pid);
  }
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
      "ratio: to {}; CPU, sleeps, preempted: of all servers together, for one key\n\n"
      "{:>9} {:<13}{:<15}{:>8}{:>7}{:>8}{:>8}{:>7}{:>9}{:>8}{:>10}\n",
      Value().size(), options.contenders.tls ? ", Kvorum with TLS and ACLs" : "", options.rounds,
      options.seconds, contenders.front().name, "in flight", "work", "system", "keys/s", "ratio",
      "p50 ms", "p99 ms", "errors", "CPU us", "sleeps", "preempted");
  for (const auto& [point, cell] : table) {
    const auto& [in_flight, work, contender] = point;
    ThreadCost total;
    for (const auto& [name, cost] : cell.threads) {
      total.Add(cost);
    }
    fmt::print("{:>9} {:<13}{:<15}{:>8.0f}{:>7}{:>8.2f}{:>8.2f}{:>7}{}\n", in_flight, work,
               contenders[contender].name, Median(cell.per_second), Ratio(table, point),
               Median(cell.p50), Median(cell.p99), cell.errors, CostColumns(total, cell.answers));
    for (const auto& [name, cost] : cell.threads) {
      if (options.threads && cost.cpu_us > total.cpu_us / 200) {
        fmt::print("{:25}{:<51}{}\n", "", name, CostColumns(cost, cell.answers));
      }
    }
  }
}

int Main(const Options& options) {
  const std::vector<Contender> contenders = Contenders(options.contenders);
  Table table;
  for (int round = 0; round < options.rounds; ++round) {
    // Run one system at a time, because even an idle one uses a share of the CPU.
    for (size_t contender = 0; contender < contenders.size(); ++contender) {
      const std::unique_ptr<System> system = contenders[contender].Start(round == 0);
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
  app.add_option("--seconds", options.seconds, "length of one measurement")
      ->check(CLI::Range(0.01, 3600.0));
  app.add_option("--in-flight", options.in_flight, "requests in flight")
      ->delimiter(',')
      ->check(CLI::Range(1, 100'000));
  app.add_option("--work", options.works, "what is measured (put,pipeline)")
      ->delimiter(',')
      ->check(CLI::IsMember(kvorum::bench::kWorks));
  kvorum::bench::AddContenderFlags(app, options.contenders);
  app.add_flag("--threads", options.threads, "show what each thread costs");
  CLI11_PARSE(app, argc, argv);
  return kvorum::bench::Main(options);
}
