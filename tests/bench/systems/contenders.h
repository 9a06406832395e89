#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/bench/systems/system.h"

namespace kvorum::bench {

struct ContenderOptions {
  std::vector<std::string> other_daemons;
  std::string etcd;  // if empty, the program that build_etcd.sh builds
  bool no_etcd = false;
  std::vector<std::string> floors;  // values of bare_server's API argument
  bool tls = false;
  bool event_engine = false;
};

// A system that a benchmark starts once in each round.
struct Contender {
  std::unique_ptr<System> Start(bool prints_version) const;

  std::string name;
  std::function<std::unique_ptr<System>()> start;
  std::string daemon = {};  // the path of kvorumd, or empty for another system
};

// Returns the systems to measure. The first is the baseline for ratios. Exits with code 2 if etcd
// is wanted and has not been built. Call it before the process first uses gRPC.
std::vector<Contender> Contenders(const ContenderOptions& options);

}  // namespace kvorum::bench
