#include "tests/bench/systems/contenders.h"

#include <fmt/format.h>
#include <grpc/grpc.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "absl/synchronization/mutex.h"
#include "server/rpc/compat/polling_threads.h"
#include "tests/support/cluster.h"

namespace kvorum::bench {
namespace {

std::string FindEtcd() {
  const std::filesystem::path path =
      std::filesystem::path(testing::Cluster::BinaryPath("../../etcd/etcd")).lexically_normal();
  if (!std::filesystem::exists(path)) {
    fmt::print(stderr,
               "{} does not exist. Run tests/bench/build_etcd.sh, or pass --etcd or --no-etcd.\n",
               path.string());
    std::exit(2);
  }
  return path;
}

// The load generator shares the cores with the servers, so it should cost as little as possible. On
// the EventEngine, reading a stream message costs it up to four times as much.
void SetUpLoadGenerator() {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const bool has_set_variable = rpc::SelectPollingThreads();
  grpc_init();
  fmt::print("load generator: gRPC {} on {}\n", grpc::Version(),
             rpc::HasPollingThreads() ? "polling threads" : "the EventEngine");
  if (has_set_variable) {
    ::unsetenv(rpc::kGrpcExperiments);  // the servers must choose for themselves
  }
}

}  // namespace

std::unique_ptr<System> Contender::Start(bool prints_version) const {
  std::unique_ptr<System> system = start();
  if (prints_version) {
    fmt::print("{}: {}\n", name, system->version());
    std::fflush(stdout);
  }
  return system;
}

std::vector<Contender> Contenders(const ContenderOptions& options) {
  SetUpLoadGenerator();
  if (options.event_engine) {
    ::setenv(rpc::kGrpcExperiments, "", 1);  // for the servers, which inherit it
  }
  std::vector<Contender> all;
  if (!options.no_etcd) {
    const std::string etcd = options.etcd.empty() ? FindEtcd() : options.etcd;
    all.push_back({"etcd", [etcd] { return StartEtcd(etcd); }});
  }
  const auto add = [&](const std::string& name, const std::string& daemon) {
    all.push_back({name, [daemon, tls = options.tls] { return StartKvorum(daemon, tls); }, daemon});
  };
  for (const std::string& daemon : options.other_daemons) {
    add(std::filesystem::path(daemon).filename(), daemon);
  }
  add("kvorum", testing::Cluster::BinaryPath("kvorumd"));
  for (const std::string& api : options.floors) {
    all.push_back({"floor-" + api, [api] { return StartFloor(api); }});
  }
  return all;
}

}  // namespace kvorum::bench
