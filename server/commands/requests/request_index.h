#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/uuid.h"
#include "server/metadata/requests/requests_image.h"

namespace kvorum {

// Finds the requests of one changing RequestsImage by their ids. It is a mutable hash table,
// because a random id would copy a long path of a persistent tree for each write. Owned by the
// leader's Plan; loop thread only. No result depends on the seed or on the order of the slots.
class RequestIndex {
 public:
  RequestIndex() = default;
  // Indexes `image` in O(n). Clients must not know `seed`, or they could choose colliding ids.
  RequestIndex(const RequestsImage& image, uint64_t seed);

  // Returns the request that `principal` completed under `id`, or nullopt. An empty principal, here
  // or in the record, matches any other. REQUIRES: the index is up to date with `image`.
  std::optional<v1::CompletedRequestRecord> Find(const RequestsImage& image, const Uuid& id,
                                                 std::string_view principal = {}) const;

  // These two calls surround each replay of `records`. REQUIRES: only the last of the records is a
  // completed request. Aborts if its principal has already completed a request with that id.
  void BeforeReplay(const std::vector<v1::MetadataRecord>& records, const RequestsImage& before);
  void AfterReplay(const RequestsImage& after);

 private:
  struct Slot {
    uint64_t hash = 0;  // 0 if the slot is free
    RequestHolderId holder = kUnknownHolder;
    Offset offset{0};
  };

  uint64_t HashOfId(std::string_view id) const;
  size_t HomeOf(uint64_t hash) const { return hash & (slots_.size() - 1); }
  size_t After(size_t position) const { return (position + 1) & (slots_.size() - 1); }

  void Reserve(size_t count);
  void Place(const Slot& slot);
  void Add(const v1::CompletedRequestRecord& record, const RequestsImage& before);
  void Expire(const v1::ExpireRequestsRecord& record, const RequestsImage& before);
  void EraseBelow(RequestHolderId id, const RequestHolder& holder, Offset end);
  void EraseIfPresent(const Slot& slot);

  uint64_t seed_ = 0;
  // Uses linear probing. The size is a power of two, and at least half of the slots are free.
  std::vector<Slot> slots_ = std::vector<Slot>(1);
  size_t count_ = 0;
  bool must_rebuild_ = false;
};

}  // namespace kvorum
