#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/uuid.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// The exclusive right of one lease to serve one partition.
struct Claim {
  std::string topic_name;
  Uuid topic_id;
  int32_t partition = 0;
  int64_t token = 0;
  BrokerEpoch lease;
};

// The leases of brokers and their claims, which are private to controllers. Both can outlive the
// broker's registration and the topic, because the process that holds them may not know of either
// change (metadata rule X2).
struct ClaimsImage {
  using ClaimPtr = std::shared_ptr<const Claim>;

  PersistentMap<BrokerEpoch, std::shared_ptr<const v1::LeaseRecord>> leases;
  PersistentMap<std::pair<BrokerEpoch, int64_t>, ClaimPtr> by_lease_and_token;
  // The keys point into the claims. All claims under one name have the same topic id.
  PersistentMap<std::pair<std::string_view, int32_t>, ClaimPtr> by_partition;
  std::optional<uint64_t> granting_generation;  // see ClaimGenerationRecord
  uint64_t state_hash = 0;

  // These return null if there is no match.
  const v1::LeaseRecord* FindLease(BrokerEpoch lease) const;
  const Claim* Find(BrokerEpoch lease, int64_t token) const;
  const Claim* Find(std::string_view topic_name, int32_t partition) const;
  const Claim* FindAny(std::string_view topic_name) const;
  // Returns the claims of a lease in the order of their tokens.
  std::vector<const Claim*> OfLease(BrokerEpoch lease) const;

  void Replay(const v1::LeaseRecord& record, Offset offset);
  void Replay(const v1::RemoveLeaseRecord& record, Offset offset);
  void Replay(const v1::ClaimsRecord& record, Offset offset);
  void Replay(const v1::ClaimGenerationRecord& record, Offset offset);

  // Yields the generation, the leases and then one record for each claim. Borrows the image.
  struct Cursor {
    std::optional<uint64_t> generation;
    MapCursor<decltype(leases)> next_lease;
    MapCursor<decltype(by_lease_and_token)> next_claim;

    bool Next(v1::MetadataRecord& record);
  };
  Cursor Records() const;
  std::string ToText() const;
};

// All leases and claims together are one entity.
inline constexpr EntityId kClaimsEntity = v1::MetadataRecord::kClaims;
inline EntityId EntityOf(const v1::LeaseRecord&) { return kClaimsEntity; }
inline EntityId EntityOf(const v1::RemoveLeaseRecord&) { return kClaimsEntity; }
inline EntityId EntityOf(const v1::ClaimsRecord&) { return kClaimsEntity; }
inline EntityId EntityOf(const v1::ClaimGenerationRecord&) { return kClaimsEntity; }

}  // namespace kvorum
