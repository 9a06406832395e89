#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/shared_bytes.h"
#include "server/base/uuid.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// A CompletedRequestRecord as an image keeps it. It is encoded, because only retries and snapshots
// read it. The fields that expiry needs are kept beside the encoding.
struct StoredRequest {
  Uuid id;
  int64_t completed_ms = 0;
  uint64_t hash = 0;  // its part of the state hash
  size_t bytes = 0;   // see StoredBytesOf
  SharedBytes encoded;

  v1::CompletedRequestRecord Decode() const;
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
  PersistentMap<Offset, StoredRequest> by_offset;
  size_t bytes = 0;
  // The last eviction, which is kept until the evicted requests would have expired. The offset is 0
  // if there is none.
  Offset evicted_below{0};
  int64_t evicted_ms = 0;
};

class RequestsCursor;

// The mutations that were applied under a request_id, with their replies. Private to controllers.
// Only the leader looks up ids, so it keeps a RequestIndex outside of the image.
struct RequestsImage {
  PersistentMap<RequestHolderId, RequestHolder> holders;
  size_t count = 0;
  size_t bytes = 0;
  uint64_t state_hash = 0;

  void Replay(const v1::CompletedRequestRecord& record, Offset offset);
  void Replay(const v1::ExpireRequestsRecord& record, Offset offset);

  // Returns true if the image has state that the metadata levels below 6 lack.
  bool HasOwners() const;
  // Removes that state. If several principals used the same id, only one request remains.
  void DropOwners();

  using Cursor = RequestsCursor;
  Cursor Records() const;
  std::string ToText() const;

 private:
  RequestHolder& OpenHolder(RequestHolderId id);
  void Add(const Uuid& id, const v1::CompletedRequestRecord& record);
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
  // Takes the next record without decoding it, if it is a request of the last record's holder.
  // Otherwise returns null.
  const StoredRequest* NextOfSameHolder();

 private:
  decltype(RequestsImage::holders)::const_iterator next_holder_;
  decltype(RequestHolder::by_offset)::const_iterator next_request_;
};

}  // namespace kvorum
