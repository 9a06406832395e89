// Measures how long a write takes to reach each of many subscribers of one member, at a fixed write
// rate: etcd's watchers, Kvorum's streams and optionally a bare gRPC server, with the same writer
// and the same reader. Prints the medians over all rounds.

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/bench/cold_catch_up.h"
#include "tests/bench/contender_flags.h"
#include "tests/bench/fan.h"
#include "tests/bench/load.h"
#include "tests/bench/systems/contenders.h"
#include "tests/bench/thread_costs.h"

namespace kvorum::bench {
namespace {

struct Options {
  std::vector<int> subscribers = {1000};
  int rate = 50;  // writes a second
  int rounds = 3;
  double seconds = 3;
  std::string node = "follower";
  bool flood = false;
  int slow_percent = -1;  // if negative, no subscriber stalls
  int partitions = 0;
  FanConnections connections;
  ContenderOptions contenders;
};

// All rounds of one point.
struct Cell {
  std::vector<double> write_p50;
  std::vector<double> p50;
  std::vector<double> p99;
  std::vector<double> messages_per_second;
  std::vector<double> server_us;
  std::vector<double> reader_us;
  std::vector<double> kib;
  std::vector<double> flood_deliveries;
  std::vector<double> p99_beside_slow;
  int64_t errors = 0;
};
using Point = std::pair<int, size_t>;  // subscribers, contender
using Table = std::map<Point, Cell>;

double ResidentKiB(pid_t pid) {
  std::ifstream status(fmt::format("/proc/{}/status", pid));
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("VmRSS:")) {
      return std::stod(line.substr(6));
    }
  }
  return 0;
}

void Measure(const Options& options, System& system, int subscribers, Cell& cell) {
  const auto duration = std::chrono::milliseconds(static_cast<int64_t>(options.seconds * 1000));
  const Member member = options.node == "leader" ? system.members()[0] : system.members().back();
  const double kib_before = ResidentKiB(member.pid);
  Fan fan(system, member.address, subscribers, options.connections);
  cell.kib.push_back((ResidentKiB(member.pid) - kib_before) / subscribers);
  const auto checked = [&](Arrivals arrivals) {
    cell.errors += arrivals.errors;
    return arrivals;
  };
  checked(fan.Trickle(LoadOptions().warm_up, options.rate));

  const ThreadMeter server(member.pid);
  const ThreadMeter reader(getpid());
  const Arrivals trickle = checked(fan.Trickle(duration, options.rate));
  const auto messages = static_cast<double>(trickle.messages);
  cell.server_us.push_back(server.ReadTotal().cpu_us / messages);
  cell.reader_us.push_back(reader.ReadTotal().cpu_us / messages);
  cell.messages_per_second.push_back(messages / trickle.seconds);
  cell.write_p50.push_back(Percentile(trickle.write_ms, 50));
  cell.p50.push_back(Percentile(trickle.delivery_ms, 50));
  cell.p99.push_back(Percentile(trickle.delivery_ms, 99));

  if (options.flood) {
    const Arrivals flood = checked(fan.Flood(duration));
    cell.flood_deliveries.push_back(static_cast<double>(flood.delivery_ms.size()) / flood.seconds);
  }
  if (options.slow_percent >= 0) {
    fan.Stall(options.slow_percent);
    checked(fan.Flood(duration));  // fills the buffers of the stalled subscribers
    cell.p99_beside_slow.push_back(
        Percentile(checked(fan.Trickle(duration, options.rate)).delivery_ms, 99));
  }
}

void Print(const Options& options, const std::vector<Contender>& contenders, const Table& table) {
  fmt::print(
      "Subscribers of one {}, {} per connection; {} writes a second of {} bytes, fsync, 3 nodes on "
      "loopback{}; medians of {} rounds of {} s\n"
      "Times are in ms. ratio: p99 relative to {}; server, reader: us of CPU for one message; KiB: "
      "server memory for one subscriber\n\n"
      "{:>11} {:<15}{:>10}{:>8}{:>8}{:>7}{:>15}{:>7}{:>11}{:>8}{:>8}{:>6}{}{}\n",
      options.node, options.connections.streams_each, options.rate, Value().size(),
      options.contenders.tls ? ", Kvorum with TLS and ACLs" : "", options.rounds, options.seconds,
      contenders.front().name, "subscribers", "system", "write p50", "p50", "p99", "ratio",
      "p99 range", "errors", "messages/s", "server", "reader", "KiB",
      options.flood ? "  flood deliveries/s" : "",
      options.slow_percent >= 0 ? "  p99 beside slow" : "");
  for (const auto& [point, cell] : table) {
    const auto [subscribers, contender] = point;
    const double ratio = Median(cell.p99) / Median(table.at({subscribers, 0}).p99);
    const auto [best, worst] = std::ranges::minmax(cell.p99);
    fmt::print(
        "{:>11} "
        "{:<15}{:>10.1f}{:>8.1f}{:>8.1f}{:>7}{:>15}{:>7}{:>11.0f}{:>8.1f}{:>8.1f}{:>6.0f}{}{}\n",
        subscribers, contenders[contender].name, Median(cell.write_p50), Median(cell.p50),
        Median(cell.p99), contender == 0 ? "" : fmt::format("{:.2f}", ratio),
        fmt::format("{:.0f} to {:.0f}", best, worst), cell.errors, Median(cell.messages_per_second),
        Median(cell.server_us), Median(cell.reader_us), Median(cell.kib),
        options.flood ? fmt::format("{:>20.0f}", Median(cell.flood_deliveries)) : "",
        options.slow_percent >= 0 ? fmt::format("{:>17.1f}", Median(cell.p99_beside_slow)) : "");
  }
}

void CompareColdCatchUps(const Options& options, const std::vector<Contender>& contenders) {
  std::map<std::string, std::vector<ColdCatchUp>> samples;
  for (int round = 0; round < options.rounds; ++round) {
    for (const Contender& contender : contenders) {
      if (!contender.daemon.empty()) {
        samples[contender.name].push_back(
            MeasureColdCatchUp(contender.daemon, options.partitions, options.contenders.tls));
      }
    }
  }
  fmt::print("\nA new subscriber receives {} partitions\n\n{:<15}{:>8}{:>8}{:>14}{:>14}\n",
             options.partitions, "system", "MiB", "s", "server CPU s", "reader CPU s");
  for (const auto& [name, rounds] : samples) {
    const auto median = [&all = rounds](double ColdCatchUp::* field) {
      std::vector<double> values(all.size());
      std::ranges::transform(all, values.begin(), field);
      return Median(values);
    };
    fmt::print("{:<15}{:>8.1f}{:>8.3f}{:>14.3f}{:>14.3f}\n", name, median(&ColdCatchUp::mib),
               median(&ColdCatchUp::seconds), median(&ColdCatchUp::server_cpu_seconds),
               median(&ColdCatchUp::subscriber_cpu_seconds));
  }
}

int Main(const Options& options) {
  // Each connection needs a descriptor here and in the server, which inherits the limit.
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  const std::vector<Contender> contenders = Contenders(options.contenders);
  Table table;
  for (int round = 0; round < options.rounds; ++round) {
    for (const int subscribers : options.subscribers) {
      // Run one system at a time, because even an idle one uses a share of the CPU.
      for (size_t contender = 0; contender < contenders.size(); ++contender) {
        const std::unique_ptr<System> system =
            contenders[contender].Start(table.size() < contenders.size());
        Measure(options, *system, subscribers, table[{subscribers, contender}]);
      }
    }
  }
  Print(options, contenders, table);
  if (options.partitions > 0) {
    CompareColdCatchUps(options, contenders);
  }
  return 0;
}

}  // namespace
}  // namespace kvorum::bench

int main(int argc, char** argv) {
  kvorum::bench::Options options;
  CLI::App app("Measure the delivery of writes to many subscribers, beside etcd's watchers");
  app.add_option("--subscribers", options.subscribers, "Open this many streams (1000)")
      ->delimiter(',')
      ->check(CLI::Range(1, 100'000));
  app.add_option("--rate", options.rate, "Send this many writes a second (50)")
      ->check(CLI::Range(1, 100'000));
  app.add_option("--rounds", options.rounds, "Measure each point this many times (3)")
      ->check(CLI::Range(1, 99));
  app.add_option("--seconds", options.seconds, "Write for this long in each measurement (3)")
      ->check(CLI::Range(0.01, 3600.0));
  app.add_option("--node", options.node, "Subscribe to a member with this role (follower)")
      ->check(CLI::IsMember({"leader", "follower"}));
  app.add_option("--streams-per-connection", options.connections.streams_each,
                 "Share each connection among this many subscribers (1, as brokers do)")
      ->check(CLI::Range(1, 1000));
  app.add_flag("--bdp-probe", options.connections.probes_bandwidth,
               "Let flow-control windows grow beyond 64 KiB, as the client libraries do");
  app.add_flag("--flood", options.flood, "Also count deliveries with four writes in flight");
  app.add_option("--slow", options.slow_percent,
                 "Also measure the p99 after this percentage of the subscribers stops reading")
      ->check(CLI::Range(0, 50));
  app.add_option("--partitions", options.partitions,
                 "Also measure how long a new subscriber takes to receive this many partitions");
  kvorum::bench::AddContenderFlags(app, options.contenders);
  CLI11_PARSE(app, argc, argv);
  return kvorum::bench::Main(options);
}
