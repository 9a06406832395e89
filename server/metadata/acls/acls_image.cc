#include "server/metadata/acls/acls_image.h"

#include <fmt/format.h>

#include <array>
#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

constexpr std::array kBlockedTypes = {
    v1::ACL_RESOURCE_TYPE_CLUSTER, v1::ACL_RESOURCE_TYPE_DELEGATION_TOKEN,
    v1::ACL_RESOURCE_TYPE_ENTRY,   v1::ACL_RESOURCE_TYPE_GROUP,
    v1::ACL_RESOURCE_TYPE_TOPIC,   v1::ACL_RESOURCE_TYPE_TRANSACTIONAL_ID,
    v1::ACL_RESOURCE_TYPE_USER};

// Returns the literal name that covers every resource of `type`.
const char* NameOfAll(v1::AclResourceType type) {
  return type == v1::ACL_RESOURCE_TYPE_CLUSTER ? kAclClusterName : "*";
}

uint64_t HashOf(const v1::AccessControlEntryRecord& record) {
  return EntityHash(v1::MetadataRecord::kAccessControlEntry, record);
}

AclPrefixLength PrefixLengthOf(const v1::AclBinding& binding) {
  return {binding.principal(), binding.resource_type(), binding.resource_name().size()};
}

AclsImage::ResourceKey ResourceKeyOf(const v1::AclBinding& binding, const Uuid& id) {
  return {binding.resource_type(), binding.pattern_type(), binding.resource_name(), id};
}

template <typename Record>
Uuid CheckedId(const Record& record, Offset offset) {
  const std::optional<Uuid> id = Uuid::FromBytes(record.id());
  KVORUM_CHECK(id.has_value(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(!id->is_zero(), "offset {}: {}", offset, record.ShortDebugString());
  return *id;
}

std::string UuidText(const std::string& bytes) {
  const std::optional<Uuid> id = Uuid::FromBytes(bytes);
  return id.has_value() ? id->ToString() : std::string();
}

template <typename Record>
v1::ThingChange ChangeOfAcl(const Record& record, v1::ThingChange::Effect effect) {
  v1::ThingChange change = MakeChange(v1::THING_KIND_ACL, effect, UuidText(record.id()));
  if constexpr (requires { record.binding(); }) {
    *change.mutable_acl() = record.binding();
  }
  return change;
}

}  // namespace

std::vector<v1::AclBinding> BlockBindings(std::string_view principal) {
  std::vector<v1::AclBinding> bindings;
  for (const v1::AclResourceType type : kBlockedTypes) {
    v1::AclBinding& binding = bindings.emplace_back();
    binding.set_resource_type(type);
    binding.set_resource_name(NameOfAll(type));
    binding.set_pattern_type(v1::ACL_PATTERN_TYPE_LITERAL);
    binding.set_principal(std::string(principal));
    binding.set_host("*");
    binding.set_operation(v1::ACL_OPERATION_ALL);
    binding.set_permission(v1::ACL_PERMISSION_DENY);
  }
  return bindings;
}

bool IsBlockBinding(const v1::AclBinding& binding) {
  return binding.permission() == v1::ACL_PERMISSION_DENY &&
         binding.operation() == v1::ACL_OPERATION_ALL && binding.host() == "*" &&
         binding.pattern_type() == v1::ACL_PATTERN_TYPE_LITERAL &&
         binding.resource_name() == NameOfAll(binding.resource_type());
}

bool BlockState::is_denied_on_brokers() const {
  return kafka_denials == static_cast<int>(kBlockedTypes.size()) - 1;
}

AclKey AclKey::Of(const v1::AclBinding& binding) {
  return {binding.principal(),
          binding.resource_type(),
          binding.pattern_type(),
          binding.resource_name(),
          AclHost::Parse(binding.host()),
          binding.permission(),
          binding.operation(),
          binding.host()};
}

void AclsImage::Replay(const v1::AccessControlEntryRecord& record, Offset offset) {
  const Uuid id = CheckedId(record, offset);
  KVORUM_CHECK(record.has_binding(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(!by_id.Contains(id), "offset {}: id exists: {}", offset, record.ShortDebugString());
  const RecordPtr kept = std::make_shared<const v1::AccessControlEntryRecord>(record);
  const bool is_new = by_binding.Insert(AclKey::Of(kept->binding()), kept);
  KVORUM_CHECK(is_new, "offset {}: binding exists: {}", offset, record.ShortDebugString());
  if (record.binding().pattern_type() == v1::ACL_PATTERN_TYPE_PREFIXED) {
    AddPrefix(kept);
  }
  by_id.Insert(id, kept);
  by_resource.Insert(ResourceKeyOf(kept->binding(), id), kept);
  Count(kept->binding(), /*is_added=*/true);
  state_hash += HashOf(record);
}

void AclsImage::Replay(const v1::RemoveAccessControlEntryRecord& record, Offset offset) {
  const Uuid id = CheckedId(record, offset);
  const RecordPtr* found = by_id.Find(id);
  KVORUM_CHECK(found != nullptr, "offset {}: no such id: {}", offset, record.ShortDebugString());
  const RecordPtr removed = *found;
  state_hash -= HashOf(*removed);
  by_id.Erase(id);
  by_resource.Erase(ResourceKeyOf(removed->binding(), id));
  Count(removed->binding(), /*is_added=*/false);
  by_binding.Erase(AclKey::Of(removed->binding()));
  if (removed->binding().pattern_type() == v1::ACL_PATTERN_TYPE_PREFIXED) {
    RemovePrefix(removed->binding());
  }
}

void AclsImage::Count(const v1::AclBinding& binding, bool is_added) {
  if (AclHost::Parse(binding.host()).kind == AclHost::Kind::kRange) {
    range_count = is_added ? range_count + 1 : range_count - 1;
  }
  if (!IsBlockBinding(binding)) {
    return;
  }
  BlockState state = BlockStateOf(binding.principal());
  if (binding.resource_type() == v1::ACL_RESOURCE_TYPE_ENTRY) {
    state.has_entry_denial = is_added;
  } else {
    state.kafka_denials += is_added ? 1 : -1;
  }
  SetBlockState(binding.principal(), state);
}

void AclsImage::SetHasBlockRecord(std::string_view principal, bool has_record) {
  BlockState state = BlockStateOf(principal);
  if (std::exchange(state.has_record, has_record) != has_record) {
    const uint64_t hash = Hash64(principal, v1::MetadataRecord::kRemoveBlock);
    state_hash = has_record ? state_hash + hash : state_hash - hash;
  }
  SetBlockState(principal, state);
}

void AclsImage::SetBlockState(std::string_view principal, const BlockState& state) {
  if (state == BlockState()) {
    block_states.Erase(std::string(principal));
  } else {
    block_states.Insert(std::string(principal), state);
  }
}

BlockState AclsImage::BlockStateOf(std::string_view principal) const {
  const BlockState* state = block_states.Find(principal);
  return state == nullptr ? BlockState() : *state;
}

bool AclsImage::IsBlocked(std::string_view principal, bool is_super_user) const {
  const BlockState state = BlockStateOf(principal);
  return state.has_record || (!is_super_user && state.is_denied_everything());
}

bool AclsImage::IsBlocked(const Caller& caller) const {
  if (block_states.empty()) {
    return false;
  }
  const bool is_ordinary = !caller.is_super_user && !caller.broker_id.has_value();
  return IsBlocked(caller.principal, caller.is_super_user) ||
         IsBlocked(caller.principal_alias, caller.is_super_user) ||
         (is_ordinary && IsBlocked(kEveryPrincipal, /*is_super_user=*/false));
}

void AclsImage::AddPrefix(const RecordPtr& record) {
  const AclPrefixLength length = PrefixLengthOf(record->binding());
  if (Prefixes* prefixes = prefix_lengths.FindMutable(length)) {
    ++prefixes->count;
  } else {
    prefix_lengths.Insert(length, {record, 1});
  }
}

void AclsImage::RemovePrefix(const v1::AclBinding& binding) {
  const AclPrefixLength length = PrefixLengthOf(binding);
  if (--prefix_lengths.FindMutable(length)->count == 0) {
    prefix_lengths.Erase(length);
  }
}

bool AclsImage::HasAclFor(v1::AclResourceType type, std::string_view name) const {
  // Returns the first name of an ACL that is not less than `from`.
  const auto next = [&](v1::AclPatternType pattern, std::string_view from) {
    const auto it = by_resource.lower_bound(ResourceKey(type, pattern, from, Uuid()));
    return it != by_resource.end() && std::get<0>(it->key) == type &&
                   std::get<1>(it->key) == pattern
               ? std::optional(std::get<2>(it->key))
               : std::nullopt;
  };
  if (next(v1::ACL_PATTERN_TYPE_LITERAL, name) == name ||
      next(v1::ACL_PATTERN_TYPE_LITERAL, "*") == "*") {
    return true;
  }
  for (size_t length = 1; length <= name.size();) {
    const std::string_view start = name.substr(0, length);
    const std::optional<std::string_view> prefix = next(v1::ACL_PATTERN_TYPE_PREFIXED, start);
    if (!prefix.has_value() || !prefix->starts_with(start)) {
      return false;
    }
    // A matching prefix is either this one, or longer than the part that it shares with the name.
    const auto shared = std::mismatch(prefix->begin(), prefix->end(), name.begin(), name.end());
    if (shared.first == prefix->end()) {
      return true;
    }
    length = static_cast<size_t>(shared.first - prefix->begin()) + 1;
  }
  return false;
}

AclsImage::Cursor AclsImage::Records() const {
  return {by_id, [](const auto& entry, v1::MetadataRecord& record) {
            *record.mutable_access_control_entry() = *entry.value;
          }};
}

std::string AclsImage::ToText() const {
  std::string text;
  for (const auto& [id, record] : by_id) {
    text += fmt::format("  acl {} {}\n", id, record->binding().ShortDebugString());
  }
  return text;
}

EntityId EntityOf(const v1::AccessControlEntryRecord& record) {
  const v1::AclBinding& binding = record.binding();
  return Hash64(binding.resource_name(),
                Hash64(fmt::format("{}/{}", static_cast<int>(binding.resource_type()),
                                   static_cast<int>(binding.pattern_type())),
                       v1::MetadataRecord::kAccessControlEntry));
}

v1::ThingChange ChangeOf(const v1::AccessControlEntryRecord& record) {
  return ChangeOfAcl(record, v1::ThingChange::EFFECT_MADE);
}
v1::ThingChange ChangeOf(const v1::RemoveAccessControlEntryRecord& record) {
  return ChangeOfAcl(record, v1::ThingChange::EFFECT_REMOVED);
}

}  // namespace kvorum
