#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <nlohmann/json.hpp>

#include "client/cli/bench/disk_verdict.h"
#include "client/cli/commands/quorum_report.h"
#include "client/cli/node_call.h"
#include "client/cli/stop_signals.h"
#include "client/random_id.h"
#include "kvorum/v1/diagnosis.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

constexpr char kBenchNamespace[] = "kvorumctl-bench";
constexpr int kMaxBenchClients = 256;
constexpr std::chrono::minutes kLongestBench{10};

struct BenchArgs {
  std::string duration = "9s";
  int clients = 32;
  int value_bytes = 256;
  bool yes = false;
};

// One benchmark phase, in which `clients` threads make blocking calls of one kind.
struct BenchLoad {
  std::string calls;  // "writes" or "reads"
  int clients = 1;
  std::vector<float> times_ms;  // sorted; at least one for each client
  double per_second = 0;

  double Percentile(size_t percent) const {
    return times_ms[(times_ms.size() * percent + 99) / 100 - 1];
  }
};

struct BenchDisk {
  int32_t node_id = -1;
  std::string endpoint;
  std::string metrics_before;
  DiskVerdict verdict;
};

template <typename Request>
Request BenchRequest(int client) {
  Request request;
  request.set_namespace_(kBenchNamespace);
  request.set_key(fmt::format("client-{}", client));
  return request;
}

template <typename Response>
std::optional<CallError> FailureOf(const Result<Response>& answer) {
  return answer.ok() ? std::nullopt : std::optional(answer.error());
}

// Measures `load` for `duration`, or until a signal or the first error.
std::optional<CallError> RunLoad(const CommandContext& context, const std::string& value,
                                 std::chrono::milliseconds duration, const StopSignals& stop,
                                 BenchLoad& load) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point start = Clock::now();
  std::atomic<bool> has_failed = false;
  const auto run_client = [&](int client) -> Result<std::vector<float>> {
    const auto get = BenchRequest<v1::GetEntryRequest>(client);
    auto put = BenchRequest<v1::PutEntryRequest>(client);
    put.set_value(value);
    *put.mutable_options() = context.MakeWriteOptions();
    std::vector<float> times;
    do {
      const Clock::time_point sent = Clock::now();
      if (const auto error = load.calls == "reads" ? FailureOf(context.client->GetEntry(get))
                                                   : FailureOf(context.client->PutEntry(put))) {
        has_failed = true;
        return *error;
      }
      times.push_back(std::chrono::duration<float, std::milli>(Clock::now() - sent).count());
    } while (Clock::now() < start + duration && !has_failed && !stop.raised());
    return times;
  };
  std::vector<std::future<Result<std::vector<float>>>> clients;
  for (int client = 0; client < load.clients; ++client) {
    clients.push_back(std::async(std::launch::async, run_client, client));
  }
  for (auto& client : clients) {
    const Result<std::vector<float>> times = client.get();
    if (!times.ok()) {
      return times.error();
    }
    load.times_ms.insert(load.times_ms.end(), times->begin(), times->end());
  }
  load.per_second = static_cast<double>(load.times_ms.size()) /
                    std::chrono::duration<double>(Clock::now() - start).count();
  std::sort(load.times_ms.begin(), load.times_ms.end());
  return std::nullopt;
}

void RemoveBenchEntries(const CommandContext& context, int clients) {
  for (int client = 0; client < clients; ++client) {
    const auto answer = context.client->DeleteEntry(BenchRequest<v1::DeleteEntryRequest>(client));
    if (!answer.ok() && answer.error().reason != v1::UNKNOWN_KEY) {
      context.err << Format("note: entries may be left in the namespace {}: {}\n", kBenchNamespace,
                            ToText(answer.error()));
      return;
    }
  }
}

// Returns the controller's metrics, or an empty string if the request fails.
std::string AskForMetrics(const CommandContext& context, const std::string& endpoint) {
  const auto answer = AskNode(context, endpoint, &v1::DiagnosisService::Stub::Diagnose,
                              v1::DiagnoseRequest(), context.timeout);
  if (!answer.ok()) {
    context.err << Format("note: cannot assess a disk: {}\n", ToText(answer.error()));
  }
  return answer.ok() ? answer->metrics() : "";
}

void PrintBenchJson(const std::vector<BenchLoad>& loads, const std::vector<BenchDisk>& disks,
                    DiskGrade worst, std::ostream& out) {
  nlohmann::json json = {{"verdict", GradeName(worst)}};
  for (const BenchLoad& load : loads) {
    json["loads"].push_back({{"calls", load.calls},
                             {"clients", load.clients},
                             {"count", load.times_ms.size()},
                             {"per_second", load.per_second},
                             {"p50_ms", load.Percentile(50)},
                             {"p99_ms", load.Percentile(99)},
                             {"max_ms", load.Percentile(100)}});
  }
  for (const BenchDisk& disk : disks) {
    json["disks"].push_back({{"node_id", disk.node_id},
                             {"endpoint", PlainText(disk.endpoint)},
                             {"syncs", disk.verdict.syncs},
                             {"mean_ms", disk.verdict.mean_ms},
                             {"p99_bound_ms", disk.verdict.p99_bound_ms},
                             {"verdict", GradeName(disk.verdict.grade)}});
  }
  out << json.dump(2) << "\n";
}

void PrintBench(const std::vector<BenchLoad>& loads, const std::vector<BenchDisk>& disks,
                DiskGrade worst, std::ostream& out) {
  const auto ms = [](double time) { return time > 0 ? fmt::format("{:.2f} ms", time) : "-"; };
  Table calls({"CALLS", ">CLIENTS", ">PER-SECOND", ">P50", ">P99", ">MAX"});
  for (const BenchLoad& load : loads) {
    calls.Add({load.calls, CountText(load.clients), fmt::format("{:.0f}", load.per_second),
               ms(load.Percentile(50)), ms(load.Percentile(99)), ms(load.Percentile(100))});
  }
  calls.Print(out);
  out << "\n";
  Table syncs({">NODE", "ENDPOINT", ">SYNCS", ">MEAN", ">P99-WITHIN", "DISK"});
  for (const BenchDisk& disk : disks) {
    syncs.Add({CountText(disk.node_id), disk.endpoint, CountText(disk.verdict.syncs),
               ms(disk.verdict.mean_ms), ms(disk.verdict.p99_bound_ms),
               GradeName(disk.verdict.grade)});
  }
  syncs.Print(out);
  out << fmt::format("\n{}: {}\n", GradeName(worst), GradeMeaning(worst));
}

Result<std::vector<BenchLoad>> RunLoads(const CommandContext& context, const BenchArgs& args) {
  std::string value;  // random, so that it cannot be compressed
  while (std::ssize(value) < args.value_bytes) {
    value += RandomUuidBytes();
  }
  value.resize(args.value_bytes);
  std::vector<BenchLoad> loads = {{"writes", 1}, {"writes", args.clients}, {"reads", args.clients}};
  const StopSignals stop;
  std::optional<CallError> error;
  for (auto load = loads.begin(); load != loads.end() && !error.has_value(); ++load) {
    error = RunLoad(context, value, ParseDuration(args.duration) / std::ssize(loads), stop, *load);
    if (stop.raised()) {
      error = LocalError(grpc::StatusCode::CANCELLED, "stopped before the end");
    }
  }
  RemoveBenchEntries(context, args.clients);
  if (error.has_value()) {
    return *error;
  }
  return loads;
}

ExitCode Bench(const CommandContext& context, const BenchArgs& args) {
  if (const auto time = ParseDuration(args.duration); time.count() == 0 || time > kLongestBench) {
    return context.Refuse(
        fmt::format("--for {}: use a number with its unit, up to 10min", args.duration));
  }
  const QuorumReport report = AskControllers(context);
  if (report.leader() == nullptr) {
    return context.Refuse(Verdict(report), ExitCode::kUnavailable);
  }
  if (!context.Confirm(
          fmt::format("this loads cluster {} fully for {}, in the namespace {}; every broker "
                      "receives the writes",
                      report.leader()->header().cluster_id(), args.duration, kBenchNamespace),
          args.yes)) {
    return ExitCode::kFailed;
  }
  std::vector<BenchDisk> disks;
  for (const ControllerReply& word : report.controllers()) {
    disks.push_back(word.answer.has_value()
                        ? BenchDisk{word.answer->header().node_id(), word.endpoint,
                                    AskForMetrics(context, word.endpoint)}
                        : BenchDisk{.endpoint = word.endpoint});
  }
  const Result<std::vector<BenchLoad>> loads = RunLoads(context, args);
  if (!loads.ok()) {
    return context.Fail(loads.error());
  }
  DiskGrade worst = DiskGrade::kGood;
  for (BenchDisk& disk : disks) {
    if (!disk.metrics_before.empty()) {
      disk.verdict = JudgeDisk(disk.metrics_before, AskForMetrics(context, disk.endpoint));
    }
    worst = std::max(worst, disk.verdict.grade);
  }
  (context.json() ? PrintBenchJson : PrintBench)(*loads, disks, worst, context.out);
  return worst == DiskGrade::kTooSlow ? ExitCode::kUnhealthy : ExitCode::kOk;
}

}  // namespace

void AddBenchCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<BenchArgs>();
  CLI::App* bench = AddVerb(app, context, "bench",
                            "Benchmark writes and reads, and assess each controller's disk. Exits "
                            "with code 7 if a disk is too slow",
                            Bench, args);
  bench->add_option("--for", args->duration, "Run for this total time, up to 10min")
      ->capture_default_str();
  bench->add_option("--clients", args->clients, "Keep this many requests in flight, up to 256")
      ->check(AtLeast(1, kMaxBenchClients))
      ->capture_default_str();
  bench->add_option("--value-bytes", args->value_bytes, "Set the size of each value in bytes")
      ->check(AtLeast(0, kMaxEntryValueSize))
      ->capture_default_str();
  bench->add_flag("--yes", args->yes, "Skip the confirmation");
}

}  // namespace kvorum::client::cli
