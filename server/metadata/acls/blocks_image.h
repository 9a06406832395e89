#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// The block records, which are private to controllers. To check a caller, use AclsImage::IsBlocked,
// which also knows the blocks that consist only of ACLs.
struct BlocksImage {
  using Record = std::shared_ptr<const v1::BlockRecord>;

  PersistentMap<std::string, Record> by_principal;
  uint64_t state_hash = 0;

  // Returns null if the principal has no record.
  const v1::BlockRecord* Find(std::string_view principal) const;

  void Replay(const v1::BlockRecord& record, Offset offset);
  void Replay(const v1::RemoveBlockRecord& record, Offset offset);

  using Cursor = MapCursor<decltype(by_principal)>;
  Cursor Records() const;
  std::string ToText() const;
};

EntityId EntityOf(const v1::BlockRecord& record);
EntityId EntityOf(const v1::RemoveBlockRecord& record);

v1::ThingChange ChangeOf(const v1::BlockRecord& record);
v1::ThingChange ChangeOf(const v1::RemoveBlockRecord& record);

}  // namespace kvorum
