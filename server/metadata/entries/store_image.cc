#include "server/metadata/entries/store_image.h"

#include <fmt/format.h>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

uint64_t HashOfClock(int64_t seconds) {
  v1::ExpiryClockRecord record;
  record.set_seconds(seconds);
  return seconds == 0 ? 0 : EntityHash(v1::MetadataRecord::kExpiryClock, record);
}

}  // namespace

const v1::EntryLimitsRecord& StoreImage::LimitsOf(Scope scope, std::string_view name_space) const {
  const auto* found = limits.Find(LimitsKey(scope, name_space));
  return found == nullptr ? v1::EntryLimitsRecord::default_instance() : **found;
}

void StoreImage::Replay(const v1::EntryLimitsRecord& record, Offset offset) {
  KVORUM_CHECK(record.max_entry_count() >= 0 && record.max_size_bytes() >= 0, "offset {}: {}",
               offset, record.ShortDebugString());
  const auto added = std::make_shared<const v1::EntryLimitsRecord>(record);
  const LimitsKey key(added->scope(), added->namespace_());
  if (const auto* before = limits.Find(key)) {
    state_hash -= EntityHash(v1::MetadataRecord::kEntryLimits, **before);
    limits.Erase(key);
  }
  if (record.max_entry_count() != 0 || record.max_size_bytes() != 0) {
    state_hash += EntityHash(v1::MetadataRecord::kEntryLimits, record);
    limits.Insert(key, added);
  }
}

void StoreImage::Replay(const v1::ExpiryClockRecord& record, Offset offset) {
  KVORUM_CHECK(record.seconds() > clock, "offset {}: the expiry clock goes from {} to {}", offset,
               clock, record.seconds());
  SetClock(record.seconds());
}

void StoreImage::SetClock(int64_t seconds) {
  state_hash += HashOfClock(seconds) - HashOfClock(clock);
  clock = seconds;
}

bool StoreImage::Cursor::Next(v1::MetadataRecord& record) {
  if (clock == 0) {
    return rest.Next(record);
  }
  record.mutable_expiry_clock()->set_seconds(std::exchange(clock, 0));
  return true;
}

StoreImage::Cursor StoreImage::Records() const {
  const auto write = [](const auto& item, v1::MetadataRecord& record) {
    *record.mutable_entry_limits() = *item.value;
  };
  return {clock, {limits, write}};
}

std::string StoreImage::ToText() const {
  std::string text = clock == 0 ? "" : fmt::format("  expiry_clock {}\n", clock);
  for (const auto& [key, record] : limits) {
    text += fmt::format("  entry_limits {}\n", record->ShortDebugString());
  }
  return text;
}

EntityId EntityOf(const v1::ExpiryClockRecord& /*record*/) {
  return Hash64("", v1::MetadataRecord::kExpiryClock);
}

EntityId EntityOf(const v1::EntryLimitsRecord& record) {
  return Hash64(record.namespace_(), Hash64(v1::EntryLimitsRecord::Scope_Name(record.scope()),
                                            v1::MetadataRecord::kEntryLimits));
}

v1::ThingChange ChangeOf(const v1::EntryLimitsRecord& record) {
  const char* name = "namespace";
  if (record.scope() == v1::EntryLimitsRecord::SCOPE_STORE) {
    name = "store";
  } else if (record.scope() == v1::EntryLimitsRecord::SCOPE_EACH_NAMESPACE) {
    name = "each namespace";
  }
  v1::ThingChange change =
      MakeChange(v1::THING_KIND_ENTRY_LIMITS, v1::ThingChange::EFFECT_SET, name);
  change.set_namespace_(record.namespace_());
  return change;
}

}  // namespace kvorum
