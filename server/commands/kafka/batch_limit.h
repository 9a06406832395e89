#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "server/metadata/common/record_visit.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// A broker with the smallest metadata segments cannot append a larger batch.
inline constexpr size_t kMaxKafkaBatchBytes = size_t{8} << 20;

// Returns an upper bound for the size of `records` in Kafka's format, or 0 if Kafka is not enabled.
// That format has 4 bytes for each broker id, and a directory id of 16 bytes for each replica.
inline size_t KafkaBatchBytes(const MetadataImage& image,
                              const std::vector<v1::MetadataRecord>& records) {
  constexpr size_t kRecordOverhead = 80;
  const auto growth = [](const auto& partition) {
    const int ids = partition.replicas_size() + partition.isr_size() +
                    partition.adding_replicas_size() + partition.removing_replicas_size() +
                    partition.eligible_leader_replicas_size();
    return 3 * ids + 16 * std::max(partition.replicas_size(), partition.directories_size()) -
           static_cast<int>(partition.only_directories().size());
  };
  if (!image.kafka().is_enabled()) {
    return 0;
  }
  size_t bytes = 0;
  for (const v1::MetadataRecord& record : records) {
    const int lists = growth(record.partition()) + growth(record.partition_change());
    // The few private records become no-ops, which the slack in the overhead covers.
    bytes += IsPrivate(record)
                 ? 0
                 : kRecordOverhead + record.ByteSizeLong() + static_cast<size_t>(lists);
  }
  return bytes;
}

}  // namespace kvorum
