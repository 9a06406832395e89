#pragma once

#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "server/metadata/acls/caller.h"

namespace kvorum {

// Checks that `caller` (null if unauthenticated) may call the super-user method `method`, such as
// "ClusterService/Join". Thread-safe.
using SuperUserCheck = std::function<absl::Status(const Caller* caller, std::string_view method)>;

}  // namespace kvorum
