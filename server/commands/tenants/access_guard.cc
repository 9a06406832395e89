#include "server/commands/tenants/access_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenant_ports.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/users.h"

namespace kvorum::tenants {
namespace {

std::string_view VerbsOf(v1::TenantStrangerAccess access) {
  return access == v1::TENANT_STRANGER_ACCESS_READ ? "read" : "read and write";
}

bool HasLogins(const v1::TenantRecord& settings) {
  return std::ranges::any_of(settings.bindings(), [](const v1::TenantBinding& binding) {
    return binding.has_password() || binding.only_roles();
  });
}

absl::Status CheckWidening(const v1::TenantRecord& before, const v1::TenantRecord& after,
                           const AccessIntent& intent) {
  const v1::TenantStrangerAccess access = StrangerAccessOf(after);
  const bool is_wider = access > StrangerAccessOf(before);
  if (is_wider && (!intent.binds_anonymous || before.requires_certificate())) {
    return InvalidRequest(fmt::format(
        "this would let clients without a password or a certificate {} all keys of the tenant {}; "
        "add --allow-anonymous if that is intended",
        VerbsOf(access), after.name()));
  }
  if (AnonymousAccessOf(after) > AnonymousAccessOf(before) && HasLogins(after)) {
    return InvalidRequest(fmt::format(
        "the tenant {} has users, and User:ANONYMOUS would let clients {} all keys without a "
        "login; add --allow-anonymous if that is intended",
        after.name(), VerbsOf(AnonymousAccessOf(after))));
  }
  if (after.requires_certificate() && after.client_ca().empty() && !before.client_ca().empty() &&
      AnonymousAccessOf(after) != v1::TENANT_STRANGER_ACCESS_NONE) {
    return InvalidRequest(fmt::format(
        "without its own CA, the anonymous tenant {} would admit certificates of the cluster's CA; "
        "unbind User:ANONYMOUS first, or add --allow-anonymous",
        after.name()));
  }
  if (intent.of_file != v1::TENANT_STRANGER_ACCESS_UNSPECIFIED && access > intent.of_file) {
    return InvalidRequest(fmt::format(
        "the file's keys were protected, but clients without a password or a certificate could {} "
        "them in the tenant {}; add --with-users to keep the file's users, protect the tenant "
        "first, or add --allow-anonymous",
        VerbsOf(access), after.name()));
  }
  return absl::OkStatus();
}

// etcd's clients drop a login that is not needed, so nothing else would show that it has no effect.
absl::Status CheckNewCredentials(const v1::TenantRecord& before, const v1::TenantRecord& after) {
  const v1::TenantStrangerAccess access = StrangerAccessOf(after);
  if (access == v1::TENANT_STRANGER_ACCESS_NONE) {
    return absl::OkStatus();
  }
  for (const v1::TenantBinding& binding : after.bindings()) {
    const v1::TenantBinding* earlier = FindBinding(before, binding.principal());
    if (binding.has_password() && (earlier == nullptr || !earlier->has_password() ||
                                   (earlier->only_roles() && !binding.only_roles()))) {
      return InvalidRequest(fmt::format(
          "a password for {0} would not protect the tenant {1}, because clients without one can "
          "{2} all keys; run `kvorumctl tenant unbind {1} --principal User:ANONYMOUS` first, or "
          "add --allow-anonymous to keep serving those clients",
          ShownText(binding.principal()), after.name(), VerbsOf(access)));
    }
  }
  if (!after.client_ca().empty() &&
      (before.client_ca().empty() || access > StrangerAccessOf(before))) {
    return InvalidRequest(fmt::format(
        "a client CA would not protect the tenant {}, because clients without a certificate could "
        "{} all keys; add --require-certificate, or --allow-anonymous to serve those clients",
        after.name(), VerbsOf(access)));
  }
  return absl::OkStatus();
}

absl::Status CheckVacatedPort(const TenantsImage& image, const v1::TenantRecord& before,
                              const v1::TenantRecord& after, const AccessIntent& intent) {
  const int32_t port = ListeningPortOf(after);
  const v1::VacatedPortRecord* vacated = image.vacated_ports.Find(port);
  // A required certificate is no obstacle, because the earlier tenant's clients can have one.
  const v1::TenantStrangerAccess access = AnonymousAccessOf(after);
  const bool was_open_there = ListeningPortOf(before) == port &&
                              AnonymousAccessOf(before) != v1::TENANT_STRANGER_ACCESS_NONE;
  if (vacated == nullptr || vacated->tenant_id() == after.id() ||
      access == v1::TENANT_STRANGER_ACCESS_NONE || was_open_there) {
    return absl::OkStatus();
  }
  // A deleted tenant returns with a new id, and the old clients are its own.
  if (intent.restores_backup && vacated->tenant_name() == after.name() &&
      TenantId(vacated->tenant_id()) != kNoTenant) {
    return absl::OkStatus();
  }
  return InvalidRequest(fmt::format(
      "the protected tenant {} has used the port {}, and its clients that still connect there "
      "would {} the keys of the anonymous tenant {}; use another --port, or add --allow-anonymous "
      "if no such client is left",
      vacated->tenant_name(), PortText(port), VerbsOf(access), after.name()));
}

}  // namespace

absl::Status GuardAccess(const MetadataImage& image, const AccessIntent& intent,
                         const v1::TenantRecord& before, v1::TenantRecord& after) {
  bool is_checked = !intent.allows_anonymous;
  KVORUM_MUTANT(TenantOpensUnasked, is_checked = false);
  if (is_checked) {
    KVORUM_RETURN_IF_ERROR(CheckWidening(before, after, intent));
    KVORUM_RETURN_IF_ERROR(CheckNewCredentials(before, after));
    KVORUM_RETURN_IF_ERROR(CheckVacatedPort(image.tenants(), before, after, intent));
  }
  after.set_is_open_confirmed(IsOpenDespiteCredentials(after) &&
                              (intent.allows_anonymous || before.is_open_confirmed()) &&
                              image.features().has_tenant_protection());
  return absl::OkStatus();
}

void NoteVacatedPort(const MetadataImage& image, const v1::TenantRecord& before,
                     const v1::TenantRecord& after, std::vector<v1::MetadataRecord>& records) {
  const bool leaves = after.state() == v1::TENANT_STATE_DELETING ||
                      ListeningPortOf(after) != ListeningPortOf(before);
  if (!leaves || !image.features().has_tenant_protection() ||
      StrangerAccessOf(before) == v1::TENANT_STRANGER_ACCESS_WRITE ||
      (before.bindings().empty() && before.revision() <= 1)) {  // it has never had a client
    return;
  }
  // After several tenants have left a shared port, none of them can return to it unasked.
  const v1::VacatedPortRecord* earlier =
      image.tenants().vacated_ports.Find(ListeningPortOf(before));
  const bool is_only = earlier == nullptr || earlier->tenant_id() == before.id();
  v1::MetadataRecord record;
  record.mutable_vacated_port()->set_port(ListeningPortOf(before));
  record.mutable_vacated_port()->set_tenant_id(is_only ? before.id() : kNoTenant.value());
  record.mutable_vacated_port()->set_tenant_name(before.name());
  records.push_back(std::move(record));
}

}  // namespace kvorum::tenants
