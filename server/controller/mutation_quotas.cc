#include "server/controller/mutation_quotas.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>
#include <utility>

#include "server/base/crc32c.h"
#include "server/base/errors.h"

namespace kvorum::controller {
namespace {

constexpr char kMutationRate[] = "controller_mutation_rate";
constexpr double kBurstSeconds = 11;  // KRaft's default quota window

// The ways in which a quota entity can match a user or a client id, in Kafka's order of precedence.
enum class EntityMatch : uint8_t { kByName, kByDefault, kOmitted };
constexpr EntityMatch kEntityMatches[] = {EntityMatch::kByName, EntityMatch::kByDefault,
                                          EntityMatch::kOmitted};

void AddEntityPart(v1::QuotaEntityType type, EntityMatch match, std::string_view name,
                   QuotaEntityParts& parts) {
  if (match != EntityMatch::kOmitted) {
    v1::QuotaEntity& part = *parts.Add();
    part.set_type(type);
    if (match == EntityMatch::kByName) {
      part.set_name(std::string(name));
    }
  }
}

struct MutationQuota {
  double rate = 0;  // 0 if there is none
  uint64_t bucket = 0;
};

MutationQuota FindMutationQuota(const QuotasImage& quotas, std::string_view user,
                                std::string_view client_id) {
  for (const EntityMatch of_user : kEntityMatches) {
    for (const EntityMatch of_client : kEntityMatches) {
      QuotaEntityParts parts;
      AddEntityPart(v1::QUOTA_ENTITY_TYPE_USER, of_user, user, parts);
      AddEntityPart(v1::QUOTA_ENTITY_TYPE_CLIENT_ID, of_client, client_id, parts);
      const ClientQuota* quota = quotas.Find(QuotaEntityKey(parts));
      if (quota != nullptr && quota->limits.contains(kMutationRate)) {
        // Clients share a bucket if they differ only in a part that the entity omits.
        return {quota->limits.at(kMutationRate),
                Hash64(of_client == EntityMatch::kOmitted ? "" : client_id,
                       Hash64(of_user == EntityMatch::kOmitted ? "" : user, 0) + 1)};
      }
    }
  }
  return {};
}

}  // namespace

double MutationQuotas::Bucket::UsedAt(TimePoint now) const {
  return std::max(0.0, used - rate * std::chrono::duration<double>(now - time).count());
}

absl::Status MutationQuotas::Charge(TimePoint now, const QuotasImage& quotas, int32_t partitions,
                                    QuotaClient& client) {
  const MutationQuota quota = FindMutationQuota(quotas, client.user, client.client_id);
  if (quota.rate <= 0) {
    return absl::OkStatus();
  }
  if (buckets_.size() > 2 * size_after_sweep_) {
    std::erase_if(buckets_, [now](const auto& entry) { return entry.second.UsedAt(now) == 0; });
    size_after_sweep_ = buckets_.size();
  }
  Bucket& bucket = buckets_[quota.bucket];
  bucket = {quota.rate, bucket.UsedAt(now), now};
  const bool is_refused = client.is_strict && bucket.used > quota.rate * kBurstSeconds;
  bucket.used += is_refused ? 0 : partitions;
  if (is_refused || !client.is_strict) {
    const double wait_ms = std::ceil((bucket.used / quota.rate - kBurstSeconds) * 1000);
    client.throttle_time_ms = static_cast<int32_t>(std::clamp<double>(wait_ms, 0, INT32_MAX));
  }
  return is_refused ? MakeError(ErrorReason::THROTTLING_QUOTA_EXCEEDED,
                                "the client has exceeded its controller_mutation_rate quota")
                    : absl::OkStatus();
}

}  // namespace kvorum::controller
