#include "server/metadata/balance/balance_image.h"

#include <utility>

#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {

bool BalanceImage::HasThrottles() const {
  return !state().moves().empty() || state().own_leader_rate() != 0 ||
         state().own_follower_rate() != 0;
}

void BalanceImage::Replay(const v1::BalanceRecord& record, Offset /*offset*/) {
  const bool is_empty = record.ByteSizeLong() == 0;
  stored = is_empty ? nullptr : std::make_shared<const v1::BalanceRecord>(record);
  state_hash = is_empty ? 0 : EntityHash(v1::MetadataRecord::kBalance, record);
}

bool BalanceImage::Cursor::Next(v1::MetadataRecord& record) {
  if (stored == nullptr) {
    return false;
  }
  *record.mutable_balance() = *std::exchange(stored, nullptr);
  return true;
}

std::string BalanceImage::ToText() const {
  return stored == nullptr ? "" : "  balance " + stored->ShortDebugString() + "\n";
}

EntityId EntityOf(const v1::BalanceRecord& /*record*/) {
  return Hash64("", v1::MetadataRecord::kBalance);
}

v1::ThingChange ChangeOf(const v1::BalanceRecord& /*record*/) {
  return MakeChange(v1::THING_KIND_BALANCE, v1::ThingChange::EFFECT_SET, "state");
}

}  // namespace kvorum
