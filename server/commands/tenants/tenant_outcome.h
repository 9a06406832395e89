#pragma once

#include <utility>

#include "kvorum/v1/record.pb.h"

// The record after a tenant's write carries that write's outcome. It is encoded as a
// WriteReasonRecord, which otherwise holds audit information, because neither is part of the state.
namespace kvorum {

inline v1::MetadataRecord MakeTenantOutcomeRecord(v1::TenantOutcome outcome) {
  v1::MetadataRecord record;
  *record.mutable_write_reason()->mutable_outcome() = std::move(outcome);
  return record;
}

// Returns the outcome that `record` carries, or null.
inline const v1::TenantOutcome* FindTenantOutcome(const v1::MetadataRecord& record) {
  return record.write_reason().has_outcome() ? &record.write_reason().outcome() : nullptr;
}

}  // namespace kvorum
