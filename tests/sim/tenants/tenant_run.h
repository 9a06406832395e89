#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "tests/sim/simulation.h"
#include "tests/sim/tenants/tenant_model.h"

namespace kvorum::sim {

// The tenants at one position of a generation's log.
struct TenantBackup {
  std::vector<v1::MetadataRecord> records;  // as the product writes them
  std::map<uint64_t, PlainTenant> states;   // as the model has them
};

// The revisions and backups that a run passes to the cluster that is restored after it.
struct TenantLineage {
  UsedRevisions used;
  std::vector<TenantBackup> backups;
  std::optional<TenantBackup> restored;  // the present generation starts from it
};

// Runs up to three generations of a cluster with tenants, which share the time with faults. Each
// later one is a new Simulation that starts from a backup of any earlier one.
RunResult RunTenants(const SimOptions& options);

}  // namespace kvorum::sim
