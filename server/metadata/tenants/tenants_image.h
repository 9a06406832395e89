#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

namespace tenants {
struct Tenant;
}  // namespace tenants

using TenantId = StrongInt<struct TenantIdTag, uint64_t>;
inline constexpr TenantId kNoTenant{0};

// Yields the records that rebuild the tenants. It borrows the image.
class TenantsCursor {
 public:
  explicit TenantsCursor(const struct TenantsImage& image);
  TenantsCursor(const TenantsCursor& other);
  TenantsCursor& operator=(const TenantsCursor& other);
  ~TenantsCursor();

  bool Next(v1::MetadataRecord& record);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// A controller with an etcd listener. See EtcdMemberRecord.
struct EtcdMember {
  std::string url;
  std::optional<int32_t> port_offset = std::nullopt;

  // Returns the URL of a tenant's own port, or of the main one if `port` is 0. It is empty if the
  // member does not serve such ports.
  std::string UrlOfPort(int32_t port) const;
  v1::EtcdMemberRecord ToRecord(int32_t node_id) const;
  friend bool operator==(const EtcdMember&, const EtcdMember&) = default;
};

// The tenants, each of which is a private etcd. No stream carries their records.
struct TenantsImage {
  PersistentMap<TenantId, std::shared_ptr<const tenants::Tenant>> by_id;
  // These three omit the tenants that are being deleted.
  PersistentMap<std::string, TenantId> by_name;
  PersistentMap<std::string, TenantId> by_principal;  // without the names that are a tenant's own
  PersistentMap<int32_t, TenantId> by_port;           // without the shared port
  PersistentMap<int32_t, EtcdMember> members;         // by node id
  PersistentMap<int32_t, v1::VacatedPortRecord> vacated_ports;
  size_t credential_count = 0;  // of the tenants for which HasCredential is true
  size_t lease_count = 0;
  int64_t key_memory = 0;  // with leases, users and roles; see memory_use.h
  int64_t history_memory = 0;
  size_t shared_password_count = 0;  // of the tenants on the shared port
  uint64_t settings_hash = 0;        // changes with any tenant's settings or bindings
  int64_t applied_changes = 0;       // counts the work of replays; not part of the state
  uint64_t state_hash = 0;

  // These return null if there is no such tenant.
  const tenants::Tenant* Find(TenantId id) const;
  const tenants::Tenant* FindByName(std::string_view name) const;
  const tenants::Tenant* FindByPrincipal(std::string_view principal) const;
  // Finds the only tenant of a port. A sole anonymous tenant has the main port without storing
  // that.
  const tenants::Tenant* FindByPort(int32_t port) const;

  // Returns the port on which a tenant with these settings serves, as a TenantRecord.port.
  int32_t PortOf(const v1::TenantRecord& settings) const;
  // Returns true if a tenant has a port other than the main one.
  bool has_own_ports() const { return by_port.upper_bound(0) != by_port.end(); }

  // Returns the same tenants without their changes and their open revisions.
  TenantsImage ForBackup(bool keeps_secrets) const;
  bool HasOrigins() const;
  // Forgets the times and callers of all revisions, to replay a downgrade below level 12.
  void DropOrigins();
  // Replays a downgrade below level 13.
  void DropVacatedPorts();

  void Replay(const v1::TenantRecord& record, Offset offset);
  void Replay(const v1::RemoveTenantRecord& record, Offset offset);
  // Versions that `twin` already holds are shared with it. It can be null.
  void Replay(const v1::TenantRevisionRecord& record, Offset offset, const TenantsImage* twin);
  void Replay(const v1::TenantContentRecord& record, Offset offset, const TenantsImage* twin);
  void Replay(const v1::TenantLeaseRecord& record, Offset offset);
  void Replay(const v1::TenantCompactionRecord& record, Offset offset);
  void Replay(const v1::TenantPurgeRecord& record, Offset offset);
  void Replay(const v1::EtcdMemberRecord& record, Offset offset);
  void Replay(const v1::VacatedPortRecord& record, Offset offset);

  using Cursor = TenantsCursor;
  Cursor Records() const { return Cursor(*this); }
  std::string ToText() const;

 private:
  // Calls `change` with a mutable copy of the tenant, and keeps the sums up to date.
  template <typename Change>
  void ChangeTenant(TenantId id, Offset offset, const Change& change);
  void Index(const v1::TenantRecord& settings, bool is_added);
  void SetMember(int32_t node_id, const EtcdMember& member);
  void DropPortOffsets();
  void ForgetVacatedPort(int32_t port);
};

// True for the records about a tenant's keys and leases, members and ports. Histories, the audit
// trail and conditional writes ignore them.
template <typename Record>
concept TenantData =
    std::same_as<Record, v1::TenantRevisionRecord> || std::same_as<Record, v1::TenantLeaseRecord> ||
    std::same_as<Record, v1::TenantCompactionRecord> ||
    std::same_as<Record, v1::TenantContentRecord> || std::same_as<Record, v1::TenantPurgeRecord> ||
    std::same_as<Record, v1::EtcdMemberRecord> || std::same_as<Record, v1::VacatedPortRecord>;

inline EntityId EntityOf(const v1::TenantRecord& record) { return record.id(); }
inline EntityId EntityOf(const v1::RemoveTenantRecord& record) { return record.tenant_id(); }

v1::ThingChange ChangeOf(const v1::TenantRecord& record);
v1::ThingChange ChangeOf(const v1::RemoveTenantRecord& record);

// Returns true if a password or a certificate gives access to the tenant.
bool HasCredential(const v1::TenantRecord& tenant);

// Returns true if that holds for any tenant.
inline bool HasCredentials(const TenantsImage& image) { return image.credential_count > 0; }

}  // namespace kvorum
