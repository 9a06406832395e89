#pragma once

#include <cstdint>
#include <string>

#include "server/base/random.h"
#include "server/controller/commands.h"
#include "tests/sim/tenants/tenant_model.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Keeps two tenants in existence, and imports into them, alters them and deletes them. It chooses
// each step from the committed state and ignores the replies, so steps are lost, repeated and
// reordered. Owned by TenantWorkload.
class TenantOperator {
 public:
  TenantOperator(World& world, const TenantModel& model, Random random);

  void Step();

 private:
  void Create();
  void Disturb(const TenantTimeline& tenant);
  void ContinueImport(const TenantTimeline& tenant);
  v1::TenantLimits DrawTenantLimits();
  template <typename Request>
  void Send(const std::string& name, Request request);

  World& world_;
  const TenantModel& model_;
  Random random_;
  const uint64_t steps_per_disturbance_;
};

}  // namespace kvorum::sim
