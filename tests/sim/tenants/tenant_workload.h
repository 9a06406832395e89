#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/base/random.h"
#include "tests/sim/tenants/call_checker.h"
#include "tests/sim/tenants/sim_etcd_call.h"
#include "tests/sim/tenants/tenant_model.h"
#include "tests/sim/tenants/tenant_operator.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

struct TenantLineage;

// Everything that `--tenants` adds to one Simulation: etcd's clients on all members, an operator,
// the model, and some faults that the nemesis rarely causes. Owned by Simulation.
class TenantWorkload {
 public:
  // Writes the restored tenants, if there are any, to the voters' disks.
  TenantWorkload(World& world, TenantLineage& lineage, Random random);

  void Start();
  void Stop() { is_stopped_ = true; }
  bool is_stopped() const { return is_stopped_; }
  TenantModel& model() { return model_; }

  // Sends requests that the stale state of a deposed leader answers wrongly without a record.
  // REQUIRES: `process` is in a turn.
  void Probe(SimProcess& process, Now now);

  // Returns what L13 still waits for, or an empty text. `members` are those that must work.
  std::string Missing(const std::vector<SimProcess*>& members);
  // Runs the last checks, and adds a backup of a random earlier state to the lineage.
  void Finish();

 private:
  enum class LastWrite { kDue, kSent, kAnswered };

  void Restore();
  // Calls `step` after random pauses of about `mean`, until Stop.
  void Repeat(Duration mean, void (TenantWorkload::*step)());
  void Operate() { operator_.Step(); }
  void Call();
  std::shared_ptr<SimEtcdCall> DrawCall(SimProcess& process, const TenantTimeline& tenant);
  SimEtcdCall::Setup SetupFor(SimProcess& process, uint64_t tenant);
  void Disturb();
  void FreezeIdleLeader(int attempts);
  void DeafenMember(NodeId member);
  SimProcess* DrawMember();
  std::string MissingInUpkeep() const;
  bool HasAnsweredWrite(SimProcess& member, uint64_t tenant);

  World& world_;
  TenantLineage& lineage_;
  Random random_;
  TenantModel model_;
  CallChecker checker_;
  TenantOperator operator_;
  size_t restored_batches_ = 0;
  bool is_stopped_ = false;
  std::map<std::pair<ProcessId, uint64_t>, LastWrite> last_writes_;
};

}  // namespace kvorum::sim
