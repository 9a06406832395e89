#include "server/metadata/balance/size_reports.h"

#include <algorithm>
#include <utility>

#include "server/base/errors.h"

namespace kvorum {
namespace {

constexpr int kMaxVolumes = 100;
// 16 PiB. The sums of volumes and of logs then cannot overflow.
constexpr int64_t kMaxReportedBytes = int64_t{1} << 54;

}  // namespace

absl::StatusOr<BrokerSizes> BrokerSizes::Of(v1::ReportSizesRequest report) {
  if (report.volumes().empty() || report.volumes_size() > kMaxVolumes) {
    return InvalidRequest("a size report must have 1 to 100 volumes");
  }
  BrokerSizes sizes;
  for (const auto& volume : report.volumes()) {
    if (volume.size_bytes() <= 0 || volume.size_bytes() > kMaxReportedBytes ||
        volume.free_bytes() < 0 || volume.free_bytes() > volume.size_bytes()) {
      return InvalidRequest("a volume must have 1 byte to 16 PiB, and no more free than that");
    }
    const int64_t used = volume.size_bytes() - volume.free_bytes();
    sizes.size_bytes += volume.size_bytes();
    sizes.used_bytes += used;
    sizes.highest_use = std::max(
        sizes.highest_use, static_cast<double>(used) / static_cast<double>(volume.size_bytes()));
  }
  for (const auto& topic : report.topics()) {
    if (topic.topic_id().size() != Uuid::kBytes ||
        topic.partition_indexes_size() != topic.bytes_size()) {
      return InvalidRequest("a reported topic needs an id of 16 bytes and one size per partition");
    }
    for (const int64_t bytes : topic.bytes()) {
      if (bytes < 0 || bytes > kMaxReportedBytes - sizes.log_bytes) {
        return InvalidRequest("log sizes must not be negative or add up to more than 16 PiB");
      }
      sizes.log_bytes += bytes;
    }
  }
  sizes.report = std::move(report);
  return sizes;
}

int64_t BrokerSizes::Room(double limit) const {
  int64_t room = kMaxReportedBytes;
  for (const auto& volume : report.volumes()) {
    const auto allowed = static_cast<int64_t>(static_cast<double>(volume.size_bytes()) * limit);
    room = std::min(room, allowed - (volume.size_bytes() - volume.free_bytes()));
  }
  return room;
}

void SizeReports::Put(TimePoint now, std::shared_ptr<const BrokerSizes> sizes) {
  const BrokerId broker(sizes->report.broker_id());
  entries_[broker] = {now, std::move(sizes)};
}

void SizeReports::Expire(TimePoint now, const BrokersImage& brokers) {
  std::erase_if(entries_, [&](const auto& entry) {
    const Broker* broker = brokers.Find(entry.first);
    return now - entry.second.received > kSizesLifetime || broker == nullptr ||
           broker->epoch != BrokerEpoch(entry.second.sizes->report.broker_epoch());
  });
}

const BrokerSizes* SizeReports::FindReport(BrokerId broker) const {
  const auto found = entries_.find(broker);
  return found == entries_.end() ? nullptr : found->second.sizes.get();
}

const BrokerSizes* SizeReports::Find(BrokerId broker) const {
  const BrokerSizes* sizes = FindReport(broker);
  return sizes != nullptr && sizes->problem.empty() ? sizes : nullptr;
}

}  // namespace kvorum
