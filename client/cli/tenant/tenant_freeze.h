#pragma once

#include <cstdint>
#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

struct FreezeChange {
  bool frozen = false;
  int64_t expected_revision = 0;  // see AlterTenantRequest
  bool is_trial = false;          // only validates the request
};

// Freezes or thaws a tenant. It fails if the leader is too old to do that.
Result<v1::AlterTenantResponse> SetTenantFrozen(const CommandContext& context,
                                                const std::string& name,
                                                const FreezeChange& change);

}  // namespace kvorum::client::cli
