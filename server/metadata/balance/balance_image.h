#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// The goals, settings and moves of balancing, which are private to controllers.
struct BalanceImage {
  std::shared_ptr<const v1::BalanceRecord> stored;  // null if there is no state
  uint64_t state_hash = 0;

  const v1::BalanceRecord& state() const {
    return stored == nullptr ? v1::BalanceRecord::default_instance() : *stored;
  }
  // Returns true if the configs may contain replication throttles that balancing has set.
  bool HasThrottles() const;

  void Replay(const v1::BalanceRecord& record, Offset offset);

  // Yields the record that recreates the image, which it borrows.
  struct Cursor {
    const v1::BalanceRecord* stored;

    bool Next(v1::MetadataRecord& record);
  };
  Cursor Records() const { return {stored.get()}; }
  std::string ToText() const;
};

EntityId EntityOf(const v1::BalanceRecord& record);
v1::ThingChange ChangeOf(const v1::BalanceRecord& record);

}  // namespace kvorum
