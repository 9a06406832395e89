#include "server/metadata/tenants/tenants_image.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"
#include "server/metadata/tenants/memory_use.h"
#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum {

using tenants::Tenant;

namespace {

// The last slice of an open revision would undo any change to the tenant's keyspace.
tenants::Keyspace& ClosedKeyspace(Tenant& tenant) {
  KVORUM_CHECK(!tenant.open.has_value(), "the tenant {:016x} has an open revision", tenant.id());
  return tenant.keyspace;
}

}  // namespace

const Tenant* TenantsImage::Find(TenantId id) const {
  const auto* found = by_id.Find(id);
  return found == nullptr ? nullptr : found->get();
}

const Tenant* TenantsImage::FindByName(std::string_view name) const {
  const TenantId* id = by_name.Find(name);
  return id == nullptr ? nullptr : Find(*id);
}

const Tenant* TenantsImage::FindByPrincipal(std::string_view principal) const {
  const TenantId* id = by_principal.Find(principal);
  return id == nullptr ? nullptr : Find(*id);
}

const Tenant* TenantsImage::FindByPort(int32_t port) const {
  if (const TenantId* id = by_port.Find(port)) {
    return Find(*id);
  }
  const bool has_sole_tenant = port == tenants::kMainPort && by_name.size() == by_port.size() + 1;
  return has_sole_tenant ? FindByPrincipal(tenants::kAnonymous) : nullptr;
}

int32_t TenantsImage::PortOf(const v1::TenantRecord& settings) const {
  if (settings.port() != tenants::kSharedPort ||
      tenants::FindBinding(settings, tenants::kAnonymous) == nullptr) {
    return settings.port();
  }
  const Tenant* stored = Find(TenantId(settings.id()));
  const bool is_counted = stored != nullptr && stored->settings->port() == tenants::kSharedPort;
  const bool is_alone = by_name.size() == by_port.size() + (is_counted ? 1 : 0);
  return is_alone ? tenants::kMainPort : tenants::kSharedPort;
}

template <typename Change>
void TenantsImage::ChangeTenant(TenantId id, Offset offset, const Change& change) {
  std::shared_ptr<const Tenant>* slot = by_id.FindMutable(id);
  KVORUM_CHECK(slot != nullptr, "offset {}: there is no tenant {:016x}", offset, id);
  // The old copy is released first, so that nodes which no other image holds change in place.
  const auto tenant = std::make_shared<Tenant>(**slot);
  *slot = tenant;
  state_hash -= tenant->Hash();
  lease_count -= tenant->keyspace.leases().size();
  key_memory -= tenant->LiveMemory();
  history_memory -= tenants::MemoryOfHistory(tenant->keyspace);
  change(*tenant);
  key_memory += tenant->LiveMemory();
  history_memory += tenants::MemoryOfHistory(tenant->keyspace);
  state_hash += tenant->Hash();
  lease_count += tenant->keyspace.leases().size();
}

TenantsImage TenantsImage::ForBackup(bool keeps_secrets) const {
  TenantsImage copy = *this;
  for (const auto& entry : by_id) {
    copy.ChangeTenant(entry.key, Offset(0), [&](Tenant& tenant) {
      tenant.open.reset();  // no client has been told of it
      tenant.keyspace.DropHistory();
      if (!keeps_secrets) {
        auto settings = std::make_shared<v1::TenantRecord>(*tenant.settings);
        settings->clear_secret();
        tenant.settings_hash = EntityHash(v1::MetadataRecord::kTenant, *settings);
        tenant.settings = std::move(settings);
      }
    });
  }
  return copy;
}

bool TenantsImage::HasOrigins() const {
  for (const auto& [id, tenant] : by_id) {
    if (!tenant->keyspace.origins().empty()) {
      return true;
    }
  }
  return false;
}

void TenantsImage::DropOrigins() {
  const auto before = by_id;
  for (const auto& entry : before) {
    ChangeTenant(entry.key, Offset(0),
                 [](Tenant& tenant) { ClosedKeyspace(tenant).DropOrigins(); });
  }
}

void TenantsImage::Index(const v1::TenantRecord& settings, bool is_added) {
  if (settings.state() == v1::TENANT_STATE_DELETING) {
    return;
  }
  const auto index = [&](PersistentMap<std::string, TenantId>& map, const std::string& key) {
    const bool is_changed = is_added ? map.Insert(key, TenantId(settings.id())) : map.Erase(key);
    KVORUM_CHECK(is_changed, "two tenants have the name or principal {:?}", std::string_view(key));
  };
  if (HasCredential(settings)) {
    credential_count = is_added ? credential_count + 1 : credential_count - 1;
  }
  index(by_name, settings.name());
  for (const v1::TenantBinding& binding : settings.bindings()) {
    if (tenants::IsClusterWide(settings, binding)) {
      index(by_principal, binding.principal());
    }
    if (binding.has_password() && settings.port() == tenants::kSharedPort) {
      shared_password_count = is_added ? shared_password_count + 1 : shared_password_count - 1;
    }
  }
  if (const int32_t port = settings.port(); port != tenants::kSharedPort) {
    const bool is_changed =
        is_added ? by_port.Insert(port, TenantId(settings.id())) : by_port.Erase(port);
    KVORUM_CHECK(is_changed, "two tenants have the port {}", port);
  }
}

void TenantsImage::Replay(const v1::TenantRecord& record, Offset offset) {
  if (!by_id.Contains(TenantId(record.id()))) {
    by_id.Insert(TenantId(record.id()), std::make_shared<const Tenant>());
    state_hash += Find(TenantId(record.id()))->Hash();
  }
  auto settings = std::make_shared<v1::TenantRecord>(record);
  settings->clear_revision();
  settings->clear_compacted();
  settings->clear_trimmed();
  settings->clear_change();
  settings->clear_longest_lease_seconds();
  applied_changes += tenants::CountItems(record);
  ChangeTenant(TenantId(record.id()), offset, [&](Tenant& tenant) {
    if (tenant.settings != nullptr) {
      Index(*tenant.settings, /*is_added=*/false);
    }
    Index(*settings, /*is_added=*/true);
    settings_hash -= tenant.settings_hash;
    tenant.settings_hash = EntityHash(v1::MetadataRecord::kTenant, *settings);
    settings_hash += tenant.settings_hash;
    tenant.users = std::make_shared<const tenants::Users>(settings);
    tenant.user_memory = tenants::MemoryOfUsers(settings->bindings(), settings->roles());
    tenant.settings = std::move(settings);
    tenant.longest_lease_seconds = record.longest_lease_seconds();
    if (record.state() != v1::TENANT_STATE_SERVING ||
        tenants::Revision(record.revision()) != tenant.keyspace.revision()) {
      tenant.open.reset();
    }
    if (record.state() != v1::TENANT_STATE_SERVING) {
      tenant.keyspace.DropOrigins();  // no earlier time describes the content of an import
    }
    tenant.keyspace.Advance(tenants::Revision(record.revision()),
                            tenants::Revision(record.compacted()),
                            tenants::Revision(record.trimmed()));
  });
  if (!has_own_ports()) {
    DropPortOffsets();
  }
  // Clients that are still on the port now get errors, or the operator has accepted them.
  if (tenants::AnonymousAccessOf(record) != v1::TENANT_STRANGER_ACCESS_NONE ||
      (record.port() != tenants::kSharedPort && !record.bindings().empty())) {
    ForgetVacatedPort(tenants::ListeningPortOf(record));
  }
}

void TenantsImage::Replay(const v1::VacatedPortRecord& record, Offset /*offset*/) {
  ForgetVacatedPort(record.port());
  state_hash += EntityHash(v1::MetadataRecord::kVacatedPort, record);
  vacated_ports.Insert(record.port(), record);
}

void TenantsImage::ForgetVacatedPort(int32_t port) {
  if (const v1::VacatedPortRecord* vacated = vacated_ports.Find(port)) {
    state_hash -= EntityHash(v1::MetadataRecord::kVacatedPort, *vacated);
    vacated_ports.Erase(port);
  }
}

void TenantsImage::DropVacatedPorts() {
  while (!vacated_ports.empty()) {
    ForgetVacatedPort(vacated_ports.front().key);
  }
}

void TenantsImage::Replay(const v1::RemoveTenantRecord& record, Offset offset) {
  const Tenant* tenant = Find(TenantId(record.tenant_id()));
  KVORUM_CHECK(tenant != nullptr && tenant->keyspace.empty() &&
                   tenant->settings->state() == v1::TENANT_STATE_DELETING,
               "offset {}: the tenant {:016x} cannot be removed", offset, record.tenant_id());
  state_hash -= tenant->Hash();
  settings_hash -= tenant->settings_hash;
  key_memory -= tenant->LiveMemory();
  by_id.Erase(TenantId(record.tenant_id()));
  // The members are stored only while there are tenants.
  while (by_id.empty() && !members.empty()) {
    SetMember(members.front().key, {});
  }
}

void TenantsImage::Replay(const v1::TenantRevisionRecord& record, Offset offset,
                          const TenantsImage* twin) {
  const Tenant* same = twin == nullptr ? nullptr : twin->Find(TenantId(record.tenant_id()));
  ChangeTenant(TenantId(record.tenant_id()), offset,
               [&](Tenant& tenant) { applied_changes += tenant.Apply(record, same); });
}

void TenantsImage::Replay(const v1::TenantLeaseRecord& record, Offset offset) {
  ChangeTenant(TenantId(record.tenant_id()), offset, [&](Tenant& tenant) {
    ClosedKeyspace(tenant).Grant(record, offset);
    if (record.is_longest()) {
      tenant.longest_lease_seconds = record.ttl_seconds();
    }
  });
}

void TenantsImage::Replay(const v1::TenantCompactionRecord& record, Offset offset) {
  ChangeTenant(TenantId(record.tenant_id()), offset, [&](Tenant& tenant) {
    tenants::Keyspace& keyspace = ClosedKeyspace(tenant);
    const size_t before = keyspace.changes().size();
    keyspace.Advance(keyspace.revision(), tenants::Revision(record.compacted()),
                     tenants::Revision(record.trimmed()), record.max_drops());
    applied_changes += static_cast<int64_t>(before - keyspace.changes().size());
  });
}

void TenantsImage::Replay(const v1::TenantContentRecord& record, Offset offset,
                          const TenantsImage* twin) {
  const Tenant* same = twin == nullptr ? nullptr : twin->Find(TenantId(record.tenant_id()));
  applied_changes += record.keys_size() + record.leases_size();
  ChangeTenant(TenantId(record.tenant_id()), offset, [&](Tenant& tenant) {
    tenant.keyspace.Load(record, offset, same == nullptr ? nullptr : &same->keyspace);
  });
}

void TenantsImage::Replay(const v1::TenantPurgeRecord& record, Offset offset) {
  applied_changes += record.count();
  ChangeTenant(TenantId(record.tenant_id()), offset,
               [&](Tenant& tenant) { tenant.keyspace.Purge(record.count()); });
}

void TenantsImage::Replay(const v1::EtcdMemberRecord& record, Offset /*offset*/) {
  EtcdMember member{.url = record.url()};
  if (record.has_port_offset()) {
    member.port_offset = record.port_offset();
  }
  SetMember(record.node_id(), member);
}

void TenantsImage::SetMember(int32_t node_id, const EtcdMember& member) {
  const auto hash_of = [node_id](const EtcdMember& hashed) {
    const auto offset = static_cast<uint64_t>(hashed.port_offset.value_or(-1) + 1);
    return Hash64(hashed.url, static_cast<uint64_t>(node_id) + (offset << 32U));
  };
  if (const EtcdMember* before = members.Find(node_id)) {
    state_hash -= hash_of(*before);
    members.Erase(node_id);
  }
  if (!member.url.empty()) {
    state_hash += hash_of(member);
    members.Insert(node_id, member);
  }
}

// Lets the members register other offsets, and the level be lowered.
void TenantsImage::DropPortOffsets() {
  const auto before = members;
  for (const auto& [node_id, member] : before) {
    if (member.port_offset.has_value()) {
      SetMember(node_id, {.url = member.url});
    }
  }
}

std::string EtcdMember::UrlOfPort(int32_t port) const {
  if (port == 0) {
    return url;
  }
  return port_offset.has_value()
             ? fmt::format("{}:{}", url.substr(0, url.rfind(':')), port + *port_offset)
             : "";
}

v1::EtcdMemberRecord EtcdMember::ToRecord(int32_t node_id) const {
  v1::EtcdMemberRecord record;
  record.set_node_id(node_id);
  record.set_url(url);
  if (port_offset.has_value()) {
    record.set_port_offset(*port_offset);
  }
  return record;
}

std::string TenantsImage::ToText() const {
  std::string text;
  for (const auto& [id, tenant] : by_id) {
    const tenants::Keyspace& keyspace = tenant->keyspace;
    text += fmt::format(
        "  tenant {} id={:016x} state={} revision={} compacted={} keys={} leases={} changes={}\n",
        tenant->settings->name(), id, v1::TenantState_Name(tenant->settings->state()),
        keyspace.revision(), keyspace.compacted(), keyspace.keys().size(), keyspace.leases().size(),
        keyspace.changes().size());
  }
  for (const auto& [node_id, member] : members) {
    text += fmt::format("  etcd member {} url={}\n", node_id, member.url);
  }
  for (const auto& [port, vacated] : vacated_ports) {
    text += fmt::format("  port {} vacated by {}\n", port, vacated.tenant_name());
  }
  return text;
}

v1::ThingChange ChangeOf(const v1::TenantRecord& record) {
  v1::ThingChange change =
      MakeChange(v1::THING_KIND_TENANT, v1::ThingChange::EFFECT_SET, record.name());
  change.set_setting(record.change());
  return change;
}

v1::ThingChange ChangeOf(const v1::RemoveTenantRecord& record) {
  return MakeChange(v1::THING_KIND_TENANT, v1::ThingChange::EFFECT_REMOVED, record.name());
}

bool HasCredential(const v1::TenantRecord& tenant) {
  return std::ranges::any_of(tenant.bindings(), [&](const v1::TenantBinding& binding) {
    return binding.principal() != tenants::kAnonymous || tenant.requires_certificate();
  });
}

}  // namespace kvorum
