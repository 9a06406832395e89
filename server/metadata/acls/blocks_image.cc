#include "server/metadata/acls/blocks_image.h"

#include <fmt/format.h>

#include <optional>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {

const v1::BlockRecord* BlocksImage::Find(std::string_view principal) const {
  const Record* found = by_principal.Find(principal);
  return found == nullptr ? nullptr : found->get();
}

void BlocksImage::Replay(const v1::BlockRecord& record, Offset offset) {
  KVORUM_CHECK(!record.principal().empty(), "offset {}: a block has no principal", offset);
  if (const std::optional<Record> before = by_principal.Exchange(
          record.principal(), std::make_shared<const v1::BlockRecord>(record))) {
    state_hash -= EntityHash(v1::MetadataRecord::kBlock, **before);
  }
  state_hash += EntityHash(v1::MetadataRecord::kBlock, record);
}

void BlocksImage::Replay(const v1::RemoveBlockRecord& record, Offset offset) {
  const v1::BlockRecord* block = Find(record.principal());
  KVORUM_CHECK(block != nullptr, "offset {}: no such block: {}", offset, record.ShortDebugString());
  state_hash -= EntityHash(v1::MetadataRecord::kBlock, *block);
  by_principal.Erase(record.principal());
}

BlocksImage::Cursor BlocksImage::Records() const {
  return {by_principal, [](const auto& entry, v1::MetadataRecord& record) {
            *record.mutable_block() = *entry.value;
          }};
}

std::string BlocksImage::ToText() const {
  std::string text;
  for (const auto& [principal, block] : by_principal) {
    text += fmt::format("  block {} acls={}\n", principal, block->acl_ids_size());
  }
  return text;
}

EntityId EntityOf(const v1::BlockRecord& record) {
  return Hash64(record.principal(), v1::MetadataRecord::kBlock);
}
EntityId EntityOf(const v1::RemoveBlockRecord& record) {
  return Hash64(record.principal(), v1::MetadataRecord::kBlock);
}

v1::ThingChange ChangeOf(const v1::BlockRecord& record) {
  return MakeChange(v1::THING_KIND_BLOCK, v1::ThingChange::EFFECT_SET, record.principal());
}
v1::ThingChange ChangeOf(const v1::RemoveBlockRecord& record) {
  return MakeChange(v1::THING_KIND_BLOCK, v1::ThingChange::EFFECT_REMOVED, record.principal());
}

}  // namespace kvorum
