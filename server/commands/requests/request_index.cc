#include "server/commands/requests/request_index.h"

#include <bit>
#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"

namespace kvorum {

RequestIndex::RequestIndex(const RequestsImage& image, uint64_t seed)
    : seed_(seed), count_(image.count) {
  Reserve(count_);
  for (const auto& [id, holder] : image.holders) {
    for (const auto& [offset, request] : holder.by_offset) {
      Place({HashOfId(request.id.bytes()), id, offset});
    }
  }
}

uint64_t RequestIndex::HashOfId(std::string_view id) const {
  return Hash64(id, seed_) | (uint64_t{1} << 63);
}

std::optional<v1::CompletedRequestRecord> RequestIndex::Find(const RequestsImage& image,
                                                             const Uuid& id,
                                                             std::string_view principal) const {
  const uint64_t hash = HashOfId(id.bytes());
  std::optional<v1::CompletedRequestRecord> found;
  for (size_t at = HomeOf(hash); slots_[at].hash != 0; at = After(at)) {
    const Slot& slot = slots_[at];
    if (slot.hash != hash) {
      continue;
    }
    const RequestHolder* holder = image.holders.Find(slot.holder);
    const StoredRequest* request =
        holder == nullptr ? nullptr : holder->by_offset.Find(slot.offset);
    KVORUM_CHECK(request != nullptr, "the indexed request at {} is missing", slot.offset);
    v1::CompletedRequestRecord record = request->Decode();
    const bool matches = request->id == id && (principal.empty() || record.principal().empty() ||
                                               record.principal() == principal);
    // Of several matches, the lowest principal wins.
    if (matches && (!found.has_value() || record.principal() < found->principal())) {
      found = std::move(record);
    }
  }
  return found;
}

void RequestIndex::BeforeReplay(const std::vector<v1::MetadataRecord>& records,
                                const RequestsImage& before) {
  for (const v1::MetadataRecord& record : records) {
    if (record.has_feature_level()) {
      must_rebuild_ = true;  // a downgrade drops the owners
      return;
    }
    if (record.has_expire_requests()) {
      Expire(record.expire_requests(), before);
    } else if (record.has_completed_request()) {
      Add(record.completed_request(), before);
    }
  }
}

void RequestIndex::AfterReplay(const RequestsImage& after) {
  if (must_rebuild_) {
    *this = RequestIndex(after, seed_);
  }
  KVORUM_CHECK(count_ == after.count, "{} of {} requests are indexed", count_, after.count);
}

void RequestIndex::Reserve(size_t count) {
  if (2 * count <= slots_.size()) {
    return;
  }
  for (const Slot& slot : std::exchange(slots_, std::vector<Slot>(std::bit_ceil(2 * count)))) {
    if (slot.hash != 0) {
      Place(slot);
    }
  }
}

void RequestIndex::Place(const Slot& slot) {
  size_t at = HomeOf(slot.hash);
  while (slots_[at].hash != 0) {
    at = After(at);
  }
  slots_[at] = slot;
}

void RequestIndex::Add(const v1::CompletedRequestRecord& record, const RequestsImage& before) {
  const Uuid id = Uuid::FromBytes(record.request_id()).value_or(Uuid());
  KVORUM_CHECK(!Find(before, id, record.principal()).has_value(),
               "offset {}: request {} completed twice", record.offset(), id);
  Reserve(++count_);
  Place({HashOfId(id.bytes()), HolderOf(record.principal(), record.address()),
         Offset(record.offset())});
}

void RequestIndex::Expire(const v1::ExpireRequestsRecord& record, const RequestsImage& before) {
  if (record.below_offset() > 0) {
    for (const auto& [id, holder] : before.holders) {
      EraseBelow(id, holder, Offset(record.below_offset()));
    }
  }
  for (const v1::ExpireRequestsRecord::Eviction& eviction : record.evictions()) {
    if (const RequestHolder* holder = before.holders.Find(eviction.holder())) {
      EraseBelow(eviction.holder(), *holder, Offset(eviction.below_offset()));
    }
  }
}

void RequestIndex::EraseBelow(RequestHolderId id, const RequestHolder& holder, Offset end) {
  for (const auto& [offset, request] : holder.by_offset) {
    if (offset >= end) {
      break;
    }
    EraseIfPresent({HashOfId(request.id.bytes()), id, offset});
  }
}

void RequestIndex::EraseIfPresent(const Slot& slot) {
  size_t gap = HomeOf(slot.hash);
  while (slots_[gap].hash != slot.hash || slots_[gap].holder != slot.holder ||
         slots_[gap].offset != slot.offset) {
    if (slots_[gap].hash == 0) {
      return;
    }
    gap = After(gap);
  }
  // Move back each later slot whose probe passes the gap (Knuth, TAOCP 6.4, Algorithm R).
  const size_t mask = slots_.size() - 1;
  for (size_t at = After(gap); slots_[at].hash != 0; at = After(at)) {
    if (((at - HomeOf(slots_[at].hash)) & mask) >= ((at - gap) & mask)) {
      slots_[gap] = slots_[at];
      gap = at;
    }
  }
  slots_[gap] = {};
  --count_;
}

}  // namespace kvorum
