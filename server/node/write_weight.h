#pragma once

#include <cstddef>

#include "kvorum/v1/tenant_write.pb.h"

namespace kvorum {

// Returns the cost of passing a write to the leader, in bytes. A comparison, an operation or a
// range adds a fixed amount to its size, because parsing and freeing it take far longer than
// copying its few bytes.
size_t WeightOf(const v1::TenantWrite& write);

}  // namespace kvorum
