#include "tests/bench/systems/contenders.h"

#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "absl/synchronization/mutex.h"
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
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // as MakeChannels
  std::vector<Contender> all;
  if (!options.no_etcd) {
    const std::string etcd = options.etcd.empty() ? FindEtcd() : options.etcd;
    all.push_back({"etcd", [etcd] { return StartEtcd(etcd); }});
  }
  const auto add = [&](const std::string& name, const std::string& daemon) {
    all.push_back({name, [daemon, tls = options.tls] { return StartKvorum(daemon, tls); }});
  };
  for (const std::string& daemon : options.other_daemons) {
    add(std::filesystem::path(daemon).filename(), daemon);
  }
  add("kvorum", testing::Cluster::BinaryPath("kvorumd"));
  for (const std::string& api : options.floors) {
    all.push_back({"floor-" + api, [api] { return StartFloor(api); }});
  }
  fmt::print("load generator: gRPC {}\n", grpc::Version());
  return all;
}

}  // namespace kvorum::bench
