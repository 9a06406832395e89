#include "server/metadata/requests/requests_image.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/entity_hash.h"

namespace kvorum {
namespace {

uint64_t HashOf(const v1::CompletedRequestRecord& record) {
  return EntityHash(v1::MetadataRecord::kCompletedRequest, record);
}

v1::ExpireRequestsRecord LastEvictionOf(RequestHolderId id, const RequestHolder& holder) {
  v1::ExpireRequestsRecord record;
  v1::ExpireRequestsRecord::Eviction& eviction = *record.add_evictions();
  eviction.set_holder(id);
  eviction.set_below_offset(holder.evicted_below.value());
  eviction.set_completed_ms(holder.evicted_ms);
  return record;
}

bool HasEviction(const RequestHolder& holder) { return holder.evicted_below > Offset(0); }

uint64_t HashOfEviction(RequestHolderId id, const RequestHolder& holder) {
  return HasEviction(holder)
             ? EntityHash(v1::MetadataRecord::kExpireRequests, LastEvictionOf(id, holder))
             : 0;
}

bool HasRequestBelow(const RequestHolder& holder, Offset end) {
  return !holder.by_offset.empty() && holder.by_offset.begin()->key < end;
}

}  // namespace

RequestHolderId HolderOf(std::string_view principal, std::string_view address) {
  const std::string_view name = address.empty() ? principal : address;
  return name.empty() ? kUnknownHolder : Hash64(name, 0);
}

size_t StoredBytesOf(const v1::CompletedRequestRecord& record) {
  return record.reply().size() + record.principal().size() + record.address().size();
}

const v1::CompletedRequestRecord* RequestsImage::Find(const Uuid& id,
                                                      std::string_view principal) const {
  const auto first = by_id.lower_bound(RequestKey{id, {}});
  if (first == by_id.end() || first->key.id != id) {
    return nullptr;
  }
  if (principal.empty() || first->key.principal.empty()) {
    return first->value.get();
  }
  const CompletedRequestPtr* own = by_id.Find(RequestKey{id, principal});
  return own == nullptr ? nullptr : own->get();
}

void RequestsImage::Replay(const v1::CompletedRequestRecord& record, Offset offset) {
  const std::optional<Uuid> id = Uuid::FromBytes(record.request_id());
  KVORUM_CHECK(id.has_value() && record.offset() <= offset.value(), "offset {}: {}", offset,
               record.ShortDebugString());
  Add(*id, std::make_shared<const v1::CompletedRequestRecord>(record));
}

void RequestsImage::Replay(const v1::ExpireRequestsRecord& record, Offset offset) {
  const Offset end(record.below_offset());
  KVORUM_CHECK(end <= offset, "offset {}: {}", offset, record.ShortDebugString());
  std::vector<RequestHolderId> expiring;
  for (auto it = holders.begin(); end > Offset(0) && it != holders.end(); ++it) {
    const RequestHolder& holder = it->value;
    if (HasRequestBelow(holder, end) || (HasEviction(holder) && holder.evicted_below <= end)) {
      expiring.push_back(it->key);
    }
  }
  for (const RequestHolderId id : expiring) {
    RequestHolder& holder = OpenHolder(id);
    RemoveBelow(holder, end);
    if (holder.evicted_below <= end) {
      SetEviction(id, holder, Offset(0), 0);
    }
    if (holder.by_offset.empty() && !HasEviction(holder)) {
      holders.Erase(id);
    }
  }
  for (const v1::ExpireRequestsRecord::Eviction& eviction : record.evictions()) {
    const Offset below(eviction.below_offset());
    KVORUM_CHECK(below > Offset(0) && below <= offset, "offset {}: {}", offset,
                 record.ShortDebugString());
    RequestHolder& holder = OpenHolder(eviction.holder());
    RemoveBelow(holder, below);
    SetEviction(eviction.holder(), holder, below,
                std::max(holder.evicted_ms, eviction.completed_ms()));
  }
}

RequestHolder& RequestsImage::OpenHolder(RequestHolderId id) {
  if (RequestHolder* holder = holders.FindMutable(id); holder != nullptr) {
    return *holder;
  }
  holders.Insert(id, {});
  return *holders.FindMutable(id);
}

void RequestsImage::Add(const Uuid& id, CompletedRequestPtr record) {
  const bool is_new = by_id.Insert({id, record->principal()}, record);
  KVORUM_CHECK(is_new, "offset {}: request {} completed twice", record->offset(), id);
  RequestHolder& holder = OpenHolder(HolderOf(record->principal(), record->address()));
  holder.bytes += StoredBytesOf(*record);
  bytes += StoredBytesOf(*record);
  state_hash += HashOf(*record);
  const Offset offset(record->offset());
  holder.by_offset.Insert(offset, std::move(record));
}

void RequestsImage::RemoveBelow(RequestHolder& holder, Offset end) {
  while (HasRequestBelow(holder, end)) {
    const CompletedRequestPtr oldest = holder.by_offset.begin()->value;  // outlives both entries
    state_hash -= HashOf(*oldest);
    holder.bytes -= StoredBytesOf(*oldest);
    bytes -= StoredBytesOf(*oldest);
    by_id.Erase(RequestKey{*Uuid::FromBytes(oldest->request_id()), oldest->principal()});
    holder.by_offset.Erase(Offset(oldest->offset()));
  }
}

void RequestsImage::SetEviction(RequestHolderId id, RequestHolder& holder, Offset below,
                                int64_t completed_ms) {
  state_hash -= HashOfEviction(id, holder);
  holder.evicted_below = below;
  holder.evicted_ms = completed_ms;
  state_hash += HashOfEviction(id, holder);
}

bool RequestsImage::HasOwners() const {
  const RequestHolder* unknown = holders.Find(kUnknownHolder);
  return unknown == nullptr ? !holders.empty() : holders.size() > 1 || HasEviction(*unknown);
}

void RequestsImage::DropOwners() {
  const RequestsImage before = std::exchange(*this, {});
  for (const auto& [key, record] : before.by_id) {
    if (Find(key.id) == nullptr) {
      auto unowned = std::make_shared<v1::CompletedRequestRecord>(*record);
      unowned->clear_principal();
      unowned->clear_address();
      Add(key.id, std::move(unowned));
    }
  }
}

RequestsCursor RequestsImage::Records() const { return RequestsCursor(*this); }

bool RequestsCursor::Next(v1::MetadataRecord& record) {
  while (next_request_ == decltype(next_request_)()) {
    if (next_holder_ == decltype(next_holder_)()) {
      return false;
    }
    const auto& [id, holder] = *next_holder_;
    ++next_holder_;
    next_request_ = holder.by_offset.begin();
    if (HasEviction(holder)) {
      *record.mutable_expire_requests() = LastEvictionOf(id, holder);
      return true;
    }
  }
  *record.mutable_completed_request() = *next_request_->value;
  ++next_request_;
  return true;
}

std::string RequestsImage::ToText() const {
  std::string text;
  for (const auto& [key, record] : by_id) {
    text += fmt::format("  request {} offset={} reply_bytes={}{}{}\n", key.id, record->offset(),
                        record->reply().size(),
                        key.principal.empty() ? "" : " principal=", key.principal);
  }
  return text;
}

}  // namespace kvorum
