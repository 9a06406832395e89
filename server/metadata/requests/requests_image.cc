#include "server/metadata/requests/requests_image.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"

namespace kvorum {
namespace {

StoredRequest ToStored(const Uuid& id, const v1::CompletedRequestRecord& record) {
  SharedBytes encoded(record.ByteSizeLong());
  std::ignore =
      record.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(encoded.mutable_data()));
  // This equals EntityHash, which would encode the record again.
  const uint64_t hash = Hash64(encoded.view(), v1::MetadataRecord::kCompletedRequest);
  return {id, record.completed_ms(), hash, StoredBytesOf(record), std::move(encoded)};
}

// Reuses the memory of `record`.
void DecodeInto(const StoredRequest& request, v1::CompletedRequestRecord& record) {
  const std::string_view view = request.encoded.view();
  const bool is_valid = record.ParseFromArray(view.data(), static_cast<int>(view.size()));
  KVORUM_CHECK(is_valid, "the stored request {} is malformed", request.id);
}

using DecodedRequest = std::pair<Uuid, v1::CompletedRequestRecord>;

// Returns all requests, ordered by id and principal.
std::vector<DecodedRequest> DecodeAll(const RequestsImage& image) {
  std::vector<DecodedRequest> all;
  all.reserve(image.count);
  for (const auto& holder : image.holders) {
    for (const auto& [offset, request] : holder.value.by_offset) {
      all.emplace_back(request.id, request.Decode());
    }
  }
  std::ranges::sort(all, [](const DecodedRequest& a, const DecodedRequest& b) {
    return std::tie(a.first, a.second.principal()) < std::tie(b.first, b.second.principal());
  });
  return all;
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
  return !holder.by_offset.empty() && holder.by_offset.front().key < end;
}

}  // namespace

RequestHolderId HolderOf(std::string_view principal, std::string_view address) {
  const std::string_view name = address.empty() ? principal : address;
  return name.empty() ? kUnknownHolder : Hash64(name, 0);
}

size_t StoredBytesOf(const v1::CompletedRequestRecord& record) {
  return record.reply().size() + record.principal().size() + record.address().size();
}

v1::CompletedRequestRecord StoredRequest::Decode() const {
  v1::CompletedRequestRecord record;
  DecodeInto(*this, record);
  return record;
}

void RequestsImage::Replay(const v1::CompletedRequestRecord& record, Offset offset) {
  const std::optional<Uuid> id = Uuid::FromBytes(record.request_id());
  KVORUM_CHECK(id.has_value() && record.offset() <= offset.value(), "offset {}: {}", offset,
               record.ShortDebugString());
  Add(*id, record);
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

void RequestsImage::Add(const Uuid& id, const v1::CompletedRequestRecord& record) {
  StoredRequest request = ToStored(id, record);
  RequestHolder& holder = OpenHolder(HolderOf(record.principal(), record.address()));
  ++count;
  holder.bytes += request.bytes;
  bytes += request.bytes;
  state_hash += request.hash;
  const bool is_new = holder.by_offset.Insert(Offset(record.offset()), std::move(request));
  KVORUM_CHECK(is_new, "offset {}: request {} is the second one there", record.offset(), id);
}

void RequestsImage::RemoveBelow(RequestHolder& holder, Offset end) {
  while (!holder.by_offset.empty()) {
    const auto& [offset, oldest] = holder.by_offset.front();
    if (offset >= end) {
      break;
    }
    --count;
    holder.bytes -= oldest.bytes;
    bytes -= oldest.bytes;
    state_hash -= oldest.hash;
    holder.by_offset.EraseFront();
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
  std::optional<Uuid> previous;
  for (auto& [id, record] : DecodeAll(std::exchange(*this, {}))) {
    if (std::exchange(previous, id) != id) {
      record.clear_principal();
      record.clear_address();
      Add(id, record);
    }
  }
}

RequestsCursor RequestsImage::Records() const { return RequestsCursor(*this); }

const StoredRequest* RequestsCursor::NextOfSameHolder() {
  if (next_request_ == decltype(next_request_)()) {
    return nullptr;
  }
  const StoredRequest* request = &next_request_->value;
  ++next_request_;
  return request;
}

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
  DecodeInto(*NextOfSameHolder(), *record.mutable_completed_request());
  return true;
}

std::string RequestsImage::ToText() const {
  std::string text;
  for (const auto& [id, record] : DecodeAll(*this)) {
    text += fmt::format("  request {} offset={} reply_bytes={}{}{}\n", id, record.offset(),
                        record.reply().size(),
                        record.principal().empty() ? "" : " principal=", record.principal());
  }
  return text;
}

}  // namespace kvorum
