#include "server/commands/tenants/tenant_credentials.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/metadata/restored_image.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum {

bool IsHeldUntilResume(const MetadataImage& image, const v1::TenantRecord& tenant,
                       uint64_t generation) {
  KVORUM_MUTANT(AnonymousTenantNotHeld,
                generation = HasCredential(tenant) ? generation : tenant.generation());
  return tenant.generation() != generation && AwaitsResume(image.provenance(), image.configs());
}

bool AddsFirstCredential(const TenantsImage& image,
                         const std::vector<v1::MetadataRecord>& records) {
  return std::ranges::any_of(records, [&](const v1::MetadataRecord& record) {
    if (!record.has_tenant() || !HasCredential(record.tenant())) {
      return false;
    }
    const tenants::Tenant* before = image.Find(TenantId(record.tenant().id()));
    return before == nullptr || !HasCredential(*before->settings);
  });
}

absl::Status ExposedControllerError(std::string_view subject) {
  return InvalidRequest(fmt::format(
      "{} must not hold a tenant that has a password or a certificate, because any caller of its "
      "client-listener or controller-listener could read that tenant. Restart it with TLS and "
      "`authorization = \"on\"`, or with both listeners on loopback. If only trusted hosts reach "
      "those ports, add `trusted-network = true` instead",
      subject));
}

}  // namespace kvorum
