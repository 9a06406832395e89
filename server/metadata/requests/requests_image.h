#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/uuid.h"
#include "server/metadata/domain.h"

namespace kvorum {

using CompletedRequestPtr = std::shared_ptr<const v1::CompletedRequestRecord>;

struct RequestKey {
  Uuid id;
  std::string_view principal;  // points into the record

  friend constexpr auto operator<=>(const RequestKey&, const RequestKey&) = default;
};

// Identifies the party that a stored request is charged to.
using RequestHolderId = uint64_t;
inline constexpr RequestHolderId kUnknownHolder = 0;

// Returns the holder for `address` if it is set, else for `principal`, else kUnknownHolder.
RequestHolderId HolderOf(std::string_view principal, std::string_view address);
// Returns the size that counts toward the byte limit of the table.
size_t StoredBytesOf(const v1::CompletedRequestRecord& record);

// The stored requests of one holder.
struct RequestHolder {
  PersistentMap<Offset, CompletedRequestPtr> by_offset;
  size_t bytes = 0;
  // The last eviction, which is kept until the evicted requests would have expired. The offset is 0
  // if there is none.
  Offset evicted_below{0};
  int64_t evicted_ms = 0;
};

class RequestsCursor;

// The mutations that were applied under a request_id, with their replies. Private to controllers.
struct RequestsImage {
  PersistentMap<RequestKey, CompletedRequestPtr> by_id;
  PersistentMap<RequestHolderId, RequestHolder> holders;
  size_t bytes = 0;
  uint64_t state_hash = 0;

  // Returns the request that `principal` completed under `id`, or nullptr. An empty principal, here
  // or in the record, matches any other.
  const v1::CompletedRequestRecord* Find(const Uuid& id, std::string_view principal = {}) const;

  void Replay(const v1::CompletedRequestRecord& record, Offset offset);
  void Replay(const v1::ExpireRequestsRecord& record, Offset offset);

  // Returns true if the image has state that needs kRequestOwnersLevel.
  bool HasOwners() const;
  // Removes that state. If several principals used the same id, only one request remains.
  void DropOwners();

  using Cursor = RequestsCursor;
  Cursor Records() const;
  std::string ToText() const;

 private:
  RequestHolder& OpenHolder(RequestHolderId id);
  void Add(const Uuid& id, CompletedRequestPtr record);
  void RemoveBelow(RequestHolder& holder, Offset end);
  void SetEviction(RequestHolderId id, RequestHolder& holder, Offset below, int64_t completed_ms);
};

// Turns an image back into records: each holder's last eviction, and then its requests. Borrows the
// image.
class RequestsCursor {
 public:
  explicit RequestsCursor(const RequestsImage& image) : next_holder_(image.holders.begin()) {}

  // Sets `record` to the next record. Returns false at the end.
  bool Next(v1::MetadataRecord& record);

 private:
  decltype(RequestsImage::holders)::const_iterator next_holder_;
  decltype(RequestHolder::by_offset)::const_iterator next_request_;
};

}  // namespace kvorum
