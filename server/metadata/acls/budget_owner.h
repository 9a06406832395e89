#pragma once

#include <string_view>

#include "server/base/budget.h"
#include "server/metadata/acls/caller.h"

namespace kvorum {

// Returns the owner that a caller's resources are charged to. That is its principal, or its address
// if it is not authenticated. `address` is used if `caller` is null. The result borrows from both.
inline BudgetOwner BudgetOwnerOf(const Caller* caller, std::string_view address = {}) {
  if (caller == nullptr) {
    return {.name = address};
  }
  return {.name = caller->principal == "User:ANONYMOUS" ? caller->address : caller->principal,
          .has_reserve = caller->is_super_user || caller->broker_id.has_value()};
}

}  // namespace kvorum
