#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/balance.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Finds the min.insync.replicas that brokers enforce. It borrows the image.
class MinIsrLookup {
 public:
  explicit MinIsrLookup(const MetadataImage& image);

  // Returns UNSAFE_OPERATION if the value for `topic` may be in the files of Kafka brokers.
  absl::Status CheckKnown(const Topic& topic) const;
  // If single brokers have their own values, this assumes the highest.
  int32_t Of(const Topic& topic) const;

 private:
  bool is_default_known_;
  int32_t highest_of_brokers_ = 0;
};

// Answers BalanceService.CheckStop. Its cost is proportional to the replicas of the brokers.
absl::StatusOr<v1::CheckStopResponse> CheckStop(const MetadataImage& image,
                                                const v1::CheckStopRequest& request);

// Returns UNSAFE_OPERATION unless CheckStop answers yes for `broker`.
absl::Status CheckSafeToStop(const MetadataImage& image, BrokerId broker, bool accepts_outage);

}  // namespace kvorum
