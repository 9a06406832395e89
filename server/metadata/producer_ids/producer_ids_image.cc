#include "server/metadata/producer_ids/producer_ids_image.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {

void ProducerIdsImage::Replay(const v1::ProducerIdsRecord& record, Offset offset) {
  // Strictly: an id that is given twice lets two producers overwrite each other.
  KVORUM_CHECK(record.next_producer_id() > next_producer_id(),
               "offset {}: next producer id is {}: {}", offset, next_producer_id(),
               record.ShortDebugString());
  last_block = record;
  state_hash = EntityHash(v1::MetadataRecord::kProducerIds, record);
}

bool ProducerIdsCursor::Next(v1::MetadataRecord& record) {
  const ProducerIdsImage* image = std::exchange(next_, nullptr);
  if (image == nullptr || !image->last_block.has_value()) {
    return false;
  }
  *record.mutable_producer_ids() = *image->last_block;
  return true;
}

ProducerIdsCursor ProducerIdsImage::Records() const { return ProducerIdsCursor(*this); }

std::string ProducerIdsImage::ToText() const {
  return last_block.has_value() ? fmt::format("  producer_ids next={}\n", next_producer_id())
                                : std::string();
}

EntityId EntityOf(const v1::ProducerIdsRecord&) {
  return Hash64("", v1::MetadataRecord::kProducerIds);
}

v1::ThingChange ChangeOf(const v1::ProducerIdsRecord& record) {
  return MakeChange(v1::THING_KIND_PRODUCER_IDS, v1::ThingChange::EFFECT_CHANGED,
                    std::to_string(record.broker_id()));
}

}  // namespace kvorum
