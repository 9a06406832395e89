#include "client/cli/tenant/pages.h"

#include <cstdint>

namespace kvorum::client::cli {

Result<v1::ReadTenantResponse> ReadTenantPages(
    const CommandContext& context, v1::ReadTenantRequest request,
    const std::function<void(v1::ReadTenantResponse&)>& visit) {
  for (uint64_t tenant_id = 0;;) {
    const Result<v1::ReadTenantResponse> answer = context.client->ReadTenant(request);
    if (!answer.ok()) {
      return answer;
    }
    v1::ReadTenantResponse page = *answer;
    if (tenant_id != 0 && page.tenant_id() != tenant_id) {
      return LocalError(grpc::StatusCode::ABORTED,
                        Format("tenant {} was replaced while it was being read", request.name()));
    }
    tenant_id = page.tenant_id();
    request.set_revision(page.revision());
    request.set_after_key(page.last_key());
    if (!page.leases().empty()) {
      request.set_after_lease(page.leases().rbegin()->lease_id());
    }
    visit(page);
    if (!page.has_more()) {
      return page;
    }
  }
}

}  // namespace kvorum::client::cli
