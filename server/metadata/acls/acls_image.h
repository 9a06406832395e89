#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/uuid.h"
#include "server/metadata/acls/acl_host.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// The only name a CLUSTER resource has (Kafka's Resource.CLUSTER_NAME).
inline constexpr char kAclClusterName[] = "kafka-cluster";

// All of a binding, in an order that has together what applies to a resource. Views of a binding.
struct AclKey {
  std::string_view principal;
  v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_UNSPECIFIED;
  v1::AclPatternType pattern = v1::ACL_PATTERN_TYPE_UNSPECIFIED;
  std::string_view name;
  AclHost host;
  v1::AclPermission permission = v1::ACL_PERMISSION_UNSPECIFIED;
  v1::AclOperation operation = v1::ACL_OPERATION_UNSPECIFIED;
  std::string_view host_text;  // as it is written

  static AclKey Of(const v1::AclBinding& binding);

  friend constexpr auto operator<=>(const AclKey&, const AclKey&) = default;
};

// A length that prefixes have which are there for a principal and a type of resource.
struct AclPrefixLength {
  std::string_view principal;
  v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_UNSPECIFIED;
  size_t length = 0;

  friend constexpr auto operator<=>(const AclPrefixLength&, const AclPrefixLength&) = default;
};

// Matches every principal in an ACL or a block.
inline constexpr char kEveryPrincipal[] = "User:*";
// Matches every broker certificate in an ACL.
inline constexpr char kBrokerRole[] = "Role:broker";

// Returns the ACLs that deny everything to `principal`, one for each resource type.
std::vector<v1::AclBinding> BlockBindings(std::string_view principal);
// Returns true if `binding` is one of the BlockBindings of its principal.
bool IsBlockBinding(const v1::AclBinding& binding);

// The evidence that a principal is blocked (metadata rule A8). Plain value.
struct BlockState {
  bool has_record = false;
  int kafka_denials = 0;  // the number of its BlockBindings that exist, without the one for entries
  bool has_entry_denial = false;

  bool is_denied_on_brokers() const;
  bool is_denied_everything() const { return is_denied_on_brokers() && has_entry_denial; }

  friend bool operator==(const BlockState&, const BlockState&) = default;
};

// All access control entries.
struct AclsImage {
  using RecordPtr = std::shared_ptr<const v1::AccessControlEntryRecord>;
  struct Prefixes {
    RecordPtr named_by;  // a record, perhaps removed since, that the key is a view of
    size_t count = 0;
  };

  PersistentMap<Uuid, RecordPtr> by_id;
  // The index of the Authorizer; an identical binding is found again by it, too.
  PersistentMap<AclKey, RecordPtr> by_binding;
  PersistentMap<AclPrefixLength, Prefixes> prefix_lengths;
  // Finds the ACLs of a resource, whatever their principals. The key views the record.
  using ResourceKey = std::tuple<v1::AclResourceType, v1::AclPatternType, std::string_view, Uuid>;
  PersistentMap<ResourceKey, RecordPtr> by_resource;
  // By principal. MetadataDelta mirrors the BlocksImage here, so that this image alone decides
  // every permission and changes whenever one does.
  PersistentMap<std::string, BlockState> block_states;
  size_t range_count = 0;       // ACLs whose host is a CIDR range
  bool matches_ranges = false;  // false only while an old metadata level is replayed
  uint64_t state_hash = 0;

  BlockState BlockStateOf(std::string_view principal) const;
  // Returns true if a block names `principal`. DENY ACLs do not block a super-user.
  bool IsBlocked(std::string_view principal, bool is_super_user) const;
  // Also considers the caller's alias, and a block of kEveryPrincipal, which spares super-users and
  // broker certificates.
  bool IsBlocked(const Caller& caller) const;
  void SetHasBlockRecord(std::string_view principal, bool has_record);

  void Replay(const v1::AccessControlEntryRecord& record, Offset offset);
  void Replay(const v1::RemoveAccessControlEntryRecord& record, Offset offset);

  // Returns true if any ACL applies to the resource, by its name, a prefix or the wildcard.
  bool HasAclFor(v1::AclResourceType type, std::string_view name) const;

  using Cursor = MapCursor<decltype(by_id)>;
  Cursor Records() const;
  std::string ToText() const;

 private:
  void AddPrefix(const RecordPtr& record);
  void RemovePrefix(const v1::AclBinding& binding);
  // Updates `range_count` and `block_states` for an ACL that is added or removed.
  void Count(const v1::AclBinding& binding, bool is_added);
  void SetBlockState(std::string_view principal, const BlockState& state);
};

// The access control of a resource pattern.
EntityId EntityOf(const v1::AccessControlEntryRecord& record);

v1::ThingChange ChangeOf(const v1::AccessControlEntryRecord& record);
v1::ThingChange ChangeOf(const v1::RemoveAccessControlEntryRecord& record);

}  // namespace kvorum
