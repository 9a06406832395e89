#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "server/base/random.h"
#include "tests/sim/broker_model.h"
#include "tests/sim/checkers/checks.h"
#include "tests/sim/checkers/client_checker.h"
#include "tests/sim/checkers/model_checker.h"
#include "tests/sim/disk_births.h"
#include "tests/sim/domain_client.h"
#include "tests/sim/filtered_subscriber.h"
#include "tests/sim/guest.h"
#include "tests/sim/lock_client.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/options.h"
#include "tests/sim/quorum_operator.h"
#include "tests/sim/session_client.h"
#include "tests/sim/sim_client.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

struct TenantLineage;

struct RunResult {
  uint64_t hash = 0;  // over everything that happened
  uint64_t events = 0;
  int64_t committed = 0;  // offsets
  Marks marks;
};

// START HERE. One run: a world drawn from one seed, a phase with faults, a phase without. A broken
// invariant ends the process (KVORUM_CHECK). Use once.
class Simulation {
 public:
  // `lineage` is set exactly if options.tenants is.
  explicit Simulation(SimOptions options, TenantLineage* lineage = nullptr);
  ~Simulation();

  RunResult Run();

  // A scripted scenario drives these instead of calling Run.
  World& world() { return world_; }
  const BrokerModels& brokers() const { return brokers_; }
  Nemesis& nemesis() { return *nemesis_; }

 private:
  void MakeControllers();
  void MakeActors();
  void StartActors();
  // Runs without faults until DomainClient has enabled Kafka.
  void AwaitKafka();

  World world_;
  Random random_;
  SimNetwork network_;
  Checks checks_;
  std::unique_ptr<DiskBirths> births_;
  ClientChecker client_checker_;
  ModelChecker model_checker_;
  LockChecker lock_checker_;
  BrokerModels brokers_;
  std::vector<std::unique_ptr<SimClient>> clients_;
  std::vector<std::unique_ptr<FilteredSubscriber>> subscribers_;
  std::vector<std::unique_ptr<SessionClient>> sessions_;
  std::vector<std::unique_ptr<LockClient>> lock_clients_;
  std::unique_ptr<QuorumOperator> operator_of_quorum_;
  std::unique_ptr<Nemesis> nemesis_;
  std::unique_ptr<DomainClient> domain_client_;
  std::unique_ptr<Guest> guest_;             // null where nobody is judged
  std::unique_ptr<TenantWorkload> tenants_;  // null unless options.tenants
};

}  // namespace kvorum::sim
