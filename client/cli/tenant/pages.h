#pragma once

#include <functional>

#include "client/cli/cli.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::client::cli {

// Calls `visit` with each page of `request`, all at the revision of the first. `visit` may take the
// page's content. Returns the last page.
Result<v1::ReadTenantResponse> ReadTenantPages(
    const CommandContext& context, v1::ReadTenantRequest request,
    const std::function<void(v1::ReadTenantResponse&)>& visit);

}  // namespace kvorum::client::cli
