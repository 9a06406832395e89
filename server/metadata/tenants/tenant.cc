#include "server/metadata/tenants/tenant.h"

#include <algorithm>

namespace kvorum::tenants {

const v1::TenantBinding* Tenant::FindBinding(std::string_view principal) const {
  for (const v1::TenantBinding& binding : settings->bindings()) {
    if (binding.principal() == principal) {
      return &binding;
    }
  }
  return nullptr;
}

v1::TenantRecord Tenant::ToRecord() const {
  v1::TenantRecord record = *settings;
  record.set_revision(keyspace.revision());
  record.set_compacted(keyspace.compacted());
  record.set_trimmed(keyspace.trimmed());
  return record;
}

Revision JumpDistance(int64_t wall_ms) {
  constexpr int64_t kStartOf2025Ms = 1'735'689'600'000;
  constexpr int64_t kRevisionsPerMs = 100;
  return std::max<int64_t>(wall_ms - kStartOf2025Ms, 0) * kRevisionsPerMs;
}

bool Jump(v1::TenantRecord& record, uint64_t generation, int64_t wall_ms) {
  constexpr Revision kFallbackDistance = 1'000'000'000;
  const Revision by_clock = record.base_revision() + JumpDistance(wall_ms);
  const bool is_clock_right = by_clock > record.revision();
  record.set_revision(is_clock_right ? by_clock : record.revision() + kFallbackDistance);
  record.set_compacted(record.revision());
  record.set_generation(generation);
  return is_clock_right;
}

}  // namespace kvorum::tenants
