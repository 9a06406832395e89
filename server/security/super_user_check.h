#pragma once

#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "server/metadata/acls/caller.h"

namespace kvorum::rpc {

// Whether `caller`, null if nobody is known, may call `method` ("ClusterService/Join"), which is
// for super-users. Any thread.
using SuperUserCheck = std::function<absl::Status(const Caller* caller, std::string_view method)>;

}  // namespace kvorum::rpc
