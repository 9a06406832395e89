#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/uuid.h"
#include "server/metadata/domain.h"

namespace kvorum {

// From where a binding is for: anywhere, or one address, which is the same however it is written.
// Plain value.
struct AclHost {
  enum class Kind : uint8_t { kAny, kAddress, kNowhere };  // kNowhere: the text is no address
  Kind kind = Kind::kAny;
  std::array<uint8_t, 16> address{};  // IPv6; those of IPv4 as ::ffff:a.b.c.d

  static AclHost Parse(std::string_view text);

  friend constexpr auto operator<=>(const AclHost&, const AclHost&) = default;
};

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
  uint64_t state_hash = 0;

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
};

// The access control of a resource pattern.
EntityId EntityOf(const v1::AccessControlEntryRecord& record);

v1::ThingChange ChangeOf(const v1::AccessControlEntryRecord& record);
v1::ThingChange ChangeOf(const v1::RemoveAccessControlEntryRecord& record);

}  // namespace kvorum
