#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "server/base/time.h"
#include "server/controller/request_context.h"
#include "server/metadata/quotas/quotas_image.h"

namespace kvorum::controller {

// Enforces Kafka's controller_mutation_rate (KIP-599) with a token bucket for each client. A token
// allows the creation or deletion of one partition. Owned by ActiveController; loop thread only.
class MutationQuotas {
 public:
  // A charge can overdraw the bucket. Until it has refilled, a strict client is refused with
  // THROTTLING_QUOTA_EXCEEDED. Sets the client's throttle time.
  absl::Status Charge(TimePoint now, const QuotasImage& quotas, int32_t partitions,
                      QuotaClient& client);

 private:
  struct Bucket {
    double rate = 0;
    double used = 0;  // the tokens that were missing at `time`
    TimePoint time{};

    double UsedAt(TimePoint now) const;
  };

  std::map<uint64_t, Bucket> buckets_;  // by a hash of the client; full ones are dropped
  size_t size_after_sweep_ = 0;
};

}  // namespace kvorum::controller
