#include "server/commands/tenants/tenant_freeze.h"

#include <fmt/format.h>

#include "server/base/errors.h"
#include "server/base/mutants.h"

namespace kvorum::tenants {

absl::Status ChangeFreeze(const Tenant& tenant, const v1::AlterTenantRequest& request,
                          v1::TenantRecord& record, std::vector<std::string>& effects) {
  const bool is_importing = record.state() != v1::TENANT_STATE_SERVING;
  if (request.expected_revision() != 0 &&
      (is_importing || request.expected_revision() != record.revision())) {
    return MakeError(ErrorReason::INVALID_UPDATE_VERSION,
                     fmt::format("the tenant {} is no longer at revision {}", record.name(),
                                 request.expected_revision()));
  }
  if (!request.has_frozen() || request.frozen() == record.is_frozen()) {
    return absl::OkStatus();
  }
  // The remaining slices of that revision would change the keys after the freeze.
  bool is_writing = tenant.open.has_value();
  KVORUM_MUTANT(FreezeInsideRevision, is_writing = false);
  if (is_writing) {
    return MakeError(ErrorReason::CLASS_SHED, "the tenant is applying a large write; try again");
  }
  // The import would let the tenant serve at once, while its source may still run.
  if (!request.frozen() && is_importing) {
    return InvalidRequest(fmt::format(
        "an import into the tenant {} has not finished; repeat the import or the move first",
        record.name()));
  }
  record.set_is_frozen(request.frozen());
  record.clear_is_unused_import();
  effects.emplace_back(request.frozen() ? "freeze" : "thaw");
  return absl::OkStatus();
}

}  // namespace kvorum::tenants
