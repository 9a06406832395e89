#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// The part of the store's state that is private to controllers: the changed limits, and the clock
// by which entries expire.
struct StoreImage {
  using Scope = v1::EntryLimitsRecord::Scope;
  using LimitsKey = std::pair<Scope, std::string_view>;  // the name points into the record

  PersistentMap<LimitsKey, std::shared_ptr<const v1::EntryLimitsRecord>> limits;
  int64_t clock = 0;  // in seconds
  uint64_t state_hash = 0;

  // Returns an empty record if no limit of that scope is set.
  const v1::EntryLimitsRecord& LimitsOf(Scope scope, std::string_view name_space = {}) const;

  void Replay(const v1::EntryLimitsRecord& record, Offset offset);
  void Replay(const v1::ExpiryClockRecord& record, Offset offset);
  void SetClock(int64_t seconds);

  // Yields the clock, unless it is 0, and then the limits. Borrows the image.
  struct Cursor {
    int64_t clock = 0;
    MapCursor<decltype(limits)> rest;

    bool Next(v1::MetadataRecord& record);
  };
  Cursor Records() const;
  std::string ToText() const;
};

// The clock is one entity, and the limits of each scope are another.
EntityId EntityOf(const v1::ExpiryClockRecord& record);
EntityId EntityOf(const v1::EntryLimitsRecord& record);

v1::ThingChange ChangeOf(const v1::EntryLimitsRecord& record);

}  // namespace kvorum
