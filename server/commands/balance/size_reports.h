#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "kvorum/v1/balance.pb.h"
#include "server/base/time.h"
#include "server/metadata/brokers/brokers_image.h"

namespace kvorum {

inline constexpr Duration kSizesLifetime = std::chrono::seconds(60);

// The disks and logs of one broker, from one report. Immutable once shared; any thread.
struct BrokerSizes {
  v1::ReportSizesRequest report;  // without volumes if `problem` is set
  std::string problem;            // why the controller could not read the sizes
  int64_t size_bytes = 0;
  int64_t used_bytes = 0;
  int64_t log_bytes = 0;
  int64_t capacity = 0;     // the size of the volumes that are not cordoned
  bool is_elastic = false;  // one of those grows on demand, so its size means nothing

  // Validates `report` and adds up its sizes.
  static absl::StatusOr<BrokerSizes> Of(v1::ReportSizesRequest report);

  // In these functions, `limit` is a fraction of each volume's size.
  // Returns the bytes that fit on the volume that receives the next log. The broker's `moves`,
  // which the report may not reflect, make that volume less certain, so this assumes the fullest.
  int64_t RoomForNextLog(double limit, int moves) const;
  // Estimates the bytes that the broker can receive in logs of `typical_bytes` each, until the next
  // one would go to a full volume.
  int64_t Room(double limit, int64_t typical_bytes) const;
};

// Returns the bytes that fit on `volume` under `limit`. It is negative if the volume is fuller.
int64_t RoomOn(const v1::ReportSizesRequest::Volume& volume, double limit);

// The latest sizes of each broker, which are soft state of the active controller. Copies are cheap.
class SizeReports {
 public:
  void Put(TimePoint now, std::shared_ptr<const BrokerSizes> sizes);
  // Drops the reports that are too old or from an earlier broker process.
  void Expire(TimePoint now, const BrokersImage& brokers);

  // Returns null if there is no report. The report may have only a problem.
  const BrokerSizes* FindReport(BrokerId broker) const;
  // Returns null unless the sizes are known.
  const BrokerSizes* Find(BrokerId broker) const;
  // REQUIRES: there is a report.
  TimePoint ReceivedAt(BrokerId broker) const { return entries_.at(broker).received; }

 private:
  struct Entry {
    TimePoint received;
    std::shared_ptr<const BrokerSizes> sizes;
  };
  std::map<BrokerId, Entry> entries_;
};

}  // namespace kvorum
