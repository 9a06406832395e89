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
  double highest_use = 0;  // the used fraction of the fullest volume

  // Validates `report` and adds up its sizes.
  static absl::StatusOr<BrokerSizes> Of(v1::ReportSizesRequest report);
  // Returns the bytes that fit under `limit`, a fraction, on every volume. The broker chooses the
  // volume, so only the smallest amount is certain.
  int64_t Room(double limit) const;
};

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

 private:
  struct Entry {
    TimePoint received;
    std::shared_ptr<const BrokerSizes> sizes;
  };
  std::map<BrokerId, Entry> entries_;
};

}  // namespace kvorum
