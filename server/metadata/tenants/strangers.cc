#include "server/metadata/tenants/strangers.h"

#include <algorithm>

#include "server/metadata/tenants/users.h"

namespace kvorum::tenants {

v1::TenantStrangerAccess AnonymousAccessOf(const v1::TenantRecord& settings) {
  const v1::TenantBinding* anonymous = FindBinding(settings, kAnonymous);
  if (anonymous == nullptr) {
    return v1::TENANT_STRANGER_ACCESS_NONE;
  }
  return anonymous->read_only() ? v1::TENANT_STRANGER_ACCESS_READ
                                : v1::TENANT_STRANGER_ACCESS_WRITE;
}

v1::TenantStrangerAccess StrangerAccessOf(const v1::TenantRecord& settings) {
  return settings.requires_certificate() ? v1::TENANT_STRANGER_ACCESS_NONE
                                         : AnonymousAccessOf(settings);
}

bool IsOpenDespiteCredentials(const v1::TenantRecord& settings) {
  const auto has_bound_password = [](const v1::TenantBinding& binding) {
    return binding.has_password() && !binding.only_roles();
  };
  return StrangerAccessOf(settings) == v1::TENANT_STRANGER_ACCESS_WRITE &&
         (!settings.client_ca().empty() ||
          std::ranges::any_of(settings.bindings(), has_bound_password));
}

}  // namespace kvorum::tenants
