#include "server/metadata/claims/claims_image.h"

#include <fmt/format.h>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"

namespace kvorum {
namespace {

v1::ClaimsRecord RecordOfClaim(const Claim& claim) {
  v1::ClaimsRecord record;
  record.set_broker_epoch(claim.lease.value());
  v1::ClaimsRecord::Grants& grants = *record.add_grants();
  grants.set_topic_name(claim.topic_name);
  grants.set_topic_id(claim.topic_id.ToBytes());
  grants.add_partition_indexes(claim.partition);
  grants.set_first_token(claim.token);
  return record;
}

uint64_t HashOfClaim(const Claim& claim) {
  return EntityHash(v1::MetadataRecord::kClaims, RecordOfClaim(claim));
}

uint64_t HashOfGeneration(std::optional<uint64_t> generation) {
  return generation.has_value()
             ? Hash64(std::to_string(*generation), v1::MetadataRecord::kClaimGeneration)
             : 0;
}

void EraseClaim(const Claim& claim, ClaimsImage& image) {
  image.state_hash -= HashOfClaim(claim);
  image.by_partition.Erase(std::pair(std::string_view(claim.topic_name), claim.partition));
  image.by_lease_and_token.Erase(std::pair(claim.lease, claim.token));
}

}  // namespace

const v1::LeaseRecord* ClaimsImage::FindLease(BrokerEpoch lease) const {
  const auto* found = leases.Find(lease);
  return found == nullptr ? nullptr : found->get();
}

const Claim* ClaimsImage::Find(BrokerEpoch lease, int64_t token) const {
  const ClaimPtr* found = by_lease_and_token.Find(std::pair(lease, token));
  return found == nullptr ? nullptr : found->get();
}

const Claim* ClaimsImage::Find(std::string_view topic_name, int32_t partition) const {
  const ClaimPtr* found = by_partition.Find(std::pair(topic_name, partition));
  return found == nullptr ? nullptr : found->get();
}

const Claim* ClaimsImage::FindAny(std::string_view topic_name) const {
  const auto first = by_partition.lower_bound(std::pair(topic_name, 0));
  return first != by_partition.end() && first->key.first == topic_name ? first->value.get()
                                                                       : nullptr;
}

std::vector<const Claim*> ClaimsImage::OfLease(BrokerEpoch lease) const {
  std::vector<const Claim*> claims;
  for (auto next = by_lease_and_token.lower_bound(std::pair(lease, int64_t{0}));
       next != by_lease_and_token.end() && next->key.first == lease; ++next) {
    claims.push_back(next->value.get());
  }
  return claims;
}

void ClaimsImage::Replay(const v1::LeaseRecord& record, Offset offset) {
  KVORUM_CHECK(record.duration_ms() > 0, "offset {}: {}", offset, record.ShortDebugString());
  if (const auto before = leases.Exchange(BrokerEpoch(record.broker_epoch()),
                                          std::make_shared<const v1::LeaseRecord>(record))) {
    state_hash -= EntityHash(v1::MetadataRecord::kLease, **before);
  }
  state_hash += EntityHash(v1::MetadataRecord::kLease, record);
}

void ClaimsImage::Replay(const v1::RemoveLeaseRecord& record, Offset offset) {
  const BrokerEpoch id(record.broker_epoch());
  const v1::LeaseRecord* lease = FindLease(id);
  KVORUM_CHECK(lease != nullptr, "offset {}: no lease {}", offset, id);
  for (const Claim* claim : OfLease(id)) {
    EraseClaim(*claim, *this);
  }
  state_hash -= EntityHash(v1::MetadataRecord::kLease, *lease);
  leases.Erase(id);
}

void ClaimsImage::Replay(const v1::ClaimsRecord& record, Offset offset) {
  const BrokerEpoch lease(record.broker_epoch());
  KVORUM_CHECK(leases.Contains(lease), "offset {}: no lease {}", offset, lease);
  for (const int64_t token : record.released_tokens()) {
    const Claim* claim = Find(lease, token);
    KVORUM_CHECK(claim != nullptr, "offset {}: lease {} has no claim {}", offset, lease, token);
    EraseClaim(*claim, *this);
  }
  for (const v1::ClaimsRecord::Grants& grants : record.grants()) {
    const std::optional<Uuid> topic_id = Uuid::FromBytes(grants.topic_id());
    KVORUM_CHECK(topic_id.has_value(), "offset {}: {}", offset, grants.ShortDebugString());
    int64_t token = grants.first_token();
    for (const int32_t partition : grants.partition_indexes()) {
      const auto claim = std::make_shared<const Claim>(
          Claim{grants.topic_name(), *topic_id, partition, token++, lease});
      const bool is_new = by_partition.Insert({claim->topic_name, partition}, claim) &&
                          by_lease_and_token.Insert({lease, claim->token}, claim);
      KVORUM_CHECK(is_new, "offset {}: {}/{} is claimed twice", offset, claim->topic_name,
                   partition);
      state_hash += HashOfClaim(*claim);
    }
  }
}

void ClaimsImage::Replay(const v1::ClaimGenerationRecord& record, Offset /*offset*/) {
  state_hash -= HashOfGeneration(granting_generation);
  granting_generation = record.has_generation() ? std::optional(record.generation()) : std::nullopt;
  state_hash += HashOfGeneration(granting_generation);
}

bool ClaimsImage::Cursor::Next(v1::MetadataRecord& record) {
  if (!generation.has_value()) {
    return next_lease.Next(record) || next_claim.Next(record);
  }
  record.mutable_claim_generation()->set_generation(*generation);
  generation.reset();
  return true;
}

ClaimsImage::Cursor ClaimsImage::Records() const {
  const auto write_lease = [](const auto& lease, v1::MetadataRecord& record) {
    *record.mutable_lease() = *lease.value;
  };
  const auto write_claim = [](const auto& claim, v1::MetadataRecord& record) {
    *record.mutable_claims() = RecordOfClaim(*claim.value);
  };
  return {granting_generation, {leases, write_lease}, {by_lease_and_token, write_claim}};
}

std::string ClaimsImage::ToText() const {
  std::string text;
  if (granting_generation.has_value()) {
    text += fmt::format("  claim_generation {:016x}\n", *granting_generation);
  }
  for (const auto& [id, lease] : leases) {
    text += fmt::format("  lease {}\n", lease->ShortDebugString());
    for (const Claim* claim : OfLease(id)) {
      text += fmt::format("    claim {}/{} token={}\n", claim->topic_name, claim->partition,
                          claim->token);
    }
  }
  return text;
}

}  // namespace kvorum
