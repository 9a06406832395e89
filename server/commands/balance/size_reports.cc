#include "server/commands/balance/size_reports.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "server/base/errors.h"

namespace kvorum {
namespace {

constexpr int kMaxVolumes = 100;
// 16 PiB. The sums of volumes and of logs then cannot overflow.
constexpr int64_t kMaxReportedBytes = int64_t{1} << 54;

// Reduces an elastic volume, which reports about 8 EiB, to kMaxReportedBytes. It keeps the used
// bytes if they are plausible. Returns false for any other volume.
bool ShrinkIfElastic(v1::ReportSizesRequest::Volume& volume) {
  if (volume.size_bytes() <= kMaxReportedBytes) {
    return false;
  }
  const int64_t used = std::min(volume.size_bytes() - volume.free_bytes(), kMaxReportedBytes / 2);
  volume.set_size_bytes(kMaxReportedBytes);
  volume.set_free_bytes(std::min(volume.free_bytes(), kMaxReportedBytes - used));
  return true;
}

}  // namespace

absl::StatusOr<BrokerSizes> BrokerSizes::Of(v1::ReportSizesRequest report) {
  if (report.volumes().empty() || report.volumes_size() > kMaxVolumes) {
    return InvalidRequest("a size report must have 1 to 100 volumes");
  }
  BrokerSizes sizes;
  for (auto& volume : *report.mutable_volumes()) {
    if (volume.size_bytes() <= 0 || volume.free_bytes() < 0 ||
        volume.free_bytes() > volume.size_bytes()) {
      return InvalidRequest("a volume must have a positive size, and 0 to that many free bytes");
    }
    if (volume.log_count() < 0) {
      return InvalidRequest("the log count of a volume must not be negative");
    }
    if (ShrinkIfElastic(volume) && !volume.cordoned()) {
      sizes.is_elastic = true;
    }
    sizes.size_bytes += volume.size_bytes();
    sizes.used_bytes += volume.size_bytes() - volume.free_bytes();
    sizes.capacity += volume.cordoned() ? 0 : volume.size_bytes();
  }
  for (const auto& end : report.end_offsets()) {
    if (end.topic_id().size() != Uuid::kBytes || end.offset() < 0) {
      return InvalidRequest("an end offset needs a topic id of 16 bytes, and must not be negative");
    }
  }
  for (const auto& topic : report.topics()) {
    if (topic.volume() < 0 || topic.volume() >= report.volumes_size()) {
      return InvalidRequest("the volume of a reported topic must be an index into the volumes");
    }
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

int64_t RoomOn(const v1::ReportSizesRequest::Volume& volume, double limit) {
  return static_cast<int64_t>(static_cast<double>(volume.size_bytes()) * limit) -
         (volume.size_bytes() - volume.free_bytes());
}

int64_t BrokerSizes::RoomForNextLog(double limit, int moves) const {
  int32_t fewest = INT32_MAX;
  for (const auto& volume : report.volumes()) {
    fewest = volume.cordoned() ? fewest : std::min(fewest, volume.log_count());
  }
  int64_t room = capacity;
  for (const auto& volume : report.volumes()) {
    if (!volume.cordoned() && volume.log_count() - fewest <= moves) {
      room = std::min(room, RoomOn(volume, limit));
    }
  }
  return room;
}

int64_t BrokerSizes::Room(double limit, int64_t typical_bytes) const {
  // New logs even out the log counts, so the volumes fill up to a common level.
  const auto level_of = [typical_bytes](const auto& volume) {
    return volume.log_count() * static_cast<double>(typical_bytes);
  };
  double level = HUGE_VAL;
  for (const auto& volume : report.volumes()) {
    if (!volume.cordoned()) {
      const auto room = static_cast<double>(RoomOn(volume, limit));
      level = std::min(level, level_of(volume) + std::max(room, 0.0));
    }
  }
  double total = 0;
  for (const auto& volume : report.volumes()) {
    total += volume.cordoned() ? 0 : std::max(level - level_of(volume), 0.0);
  }
  return std::max(static_cast<int64_t>(total), RoomForNextLog(limit, 0));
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
